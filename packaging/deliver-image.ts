// `make push` and `make load`: bring the broker's images from dist to a registry, or into the nodes' containerd.

import { execFileSync } from "node:child_process";
import { cpSync, existsSync, mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { joinImages } from "./oci-image.ts";
import { packageVersion } from "./package.ts";

const ROOT = join(import.meta.dirname, "..");
/** By the output of `uname -m`. */
const ARCHITECTURES: Readonly<Record<string, string>> = { x86_64: "amd64", aarch64: "arm64" };
const {
  IMAGE = "",
  OVERLAY = "local",
  NODES = "",
  CTR = "ctr",
  DIST = join(ROOT, "dist"),
} = process.env;

const archiveOf = (architecture: string): string =>
  join(DIST, `cocoon-net_${packageVersion()}_${architecture}.oci.tar`);

/** Only the manifest goes to standard output. It names the image by digest, so a tag that is pushed again still rolls out. */
function push(): void {
  if (!existsSync(join(ROOT, "deploy/node", OVERLAY, "kustomization.yaml")))
    throw new Error(`OVERLAY must be a folder of deploy/node, and "${OVERLAY}" is none`);
  using work = mkdtempDisposableSync(join(tmpdir(), "cocoon-net-push-"));
  const archives = Object.values(ARCHITECTURES).map((one) => [one, archiveOf(one)] as const);
  const digest = joinImages(Object.fromEntries(archives), work.path);
  cpSync(join(ROOT, "deploy/node"), join(work.path, "node"), { recursive: true });
  const newName = IMAGE.replace(/:[^/]*$/, "");
  const kustomization = {
    resources: [`node/${OVERLAY}`],
    images: [{ name: ".*", newName, digest }],
  };
  writeFileSync(join(work.path, "kustomization.yaml"), JSON.stringify(kustomization));
  const manifest = execFileSync("kubectl", ["kustomize", work.path]);
  const copy = ["copy", "--all", "--preserve-digests", `oci:${work.path}`, `docker://${IMAGE}`];
  execFileSync("skopeo", copy, { stdio: ["ignore", process.stderr, "inherit"] });
  process.stdout.write(manifest);
}

function load(node: string): void {
  const machine = execFileSync("ssh", ["--", node, "uname -m"], { encoding: "utf8" }).trim();
  const architecture = ARCHITECTURES[machine];
  if (architecture === undefined)
    throw new Error(`${node} is a ${machine}, for which there is no image`);
  execFileSync("ssh", ["--", node, `${CTR} --namespace k8s.io images import -`], {
    input: readFileSync(archiveOf(architecture)),
    stdio: ["pipe", "inherit", "inherit"],
  });
}

try {
  if (process.argv[2] === "push") push();
  else for (const node of NODES.match(/\S+/g) ?? []) load(node);
} catch (thrown) {
  process.stderr.write(
    `make ${process.argv[2]}: ${thrown instanceof Error ? thrown.message : String(thrown)}\n`,
  );
  process.exitCode = 1;
}
