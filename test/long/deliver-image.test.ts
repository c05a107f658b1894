// `make push` against a real registry on loopback, and `make load` into a real containerd. Small images stand in for the package's.

import { mkdir, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { expect, test } from "vitest";
import { writeImage } from "#packaging/oci-image.ts";
import { packageVersion } from "#packaging/package.ts";
import { kubernetesProgram } from "#test/kit/kubernetes-program.ts";
import { namespaces } from "#test/kit/namespaces.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";

const ROOT = resolve(import.meta.dirname, "../..");
const NAME = `docker.io/library/cocoon-net:${packageVersion()}`;
const REGISTRY = "127.0.0.1:5000";

async function openSite() {
  const undo = new AsyncDisposableStack();
  const { path } = undo.use(await temporaryFolder());
  const { site } = undo.use(await namespaces("site"));
  for (const architecture of ["amd64", "arm64"]) {
    const work = join(path, architecture);
    await mkdir(join(work, "root", architecture), { recursive: true });
    const file = join(path, `cocoon-net_${packageVersion()}_${architecture}.oci.tar`);
    writeImage(join(work, "root"), file, work, { name: NAME, architecture, config: {} });
  }
  const programs = resolve(await kubernetesProgram("kubectl"), "..");
  const env = { HOME: path, DIST: path, PATH: `${path}:${programs}:${process.env["PATH"]}` };
  return {
    path,
    site,
    env,
    // MAKE=true skips the build of the package.
    make: (...words: string[]) =>
      site.attempt(["make", "-s", "-C", ROOT, "MAKE=true", ...words], { env }),
    [Symbol.asyncDispose]: () => undo.disposeAsync(),
  };
}

test("make push stores one image for both architectures, and prints only a manifest that names it", async () => {
  await using opened = await openSite();
  const { path, site, env, make } = opened;
  await mkdir(join(path, ".config/containers"), { recursive: true });
  await writeFile(
    join(path, ".config/containers/registries.conf"),
    `[[registry]]\nlocation = "${REGISTRY}"\ninsecure = true\n`,
  );
  const image = `${REGISTRY}/team/net:1`;
  expect(await make("push", `IMAGE=${image}`)).toMatchObject({ code: 2, stdout: "" });

  const config = { version: "0.1", storage: { inmemory: {} }, http: { addr: REGISTRY } };
  await writeFile(join(path, "registry.yaml"), JSON.stringify(config));
  const registry = site.spawn(["docker-registry", "serve", join(path, "registry.yaml")]);
  await expect.poll(() => registry.stderr()).toContain("listening");
  expect((await make("push", `IMAGE=${image}`, "OVERLAY=aws")).stderr).toContain('"aws" is none');
  for (const [overlay, mark] of [
    ["local", "value: local"],
    ["gke", "value: gke"],
    ["volcengine", "cocoon0"],
    ["k3s", "/k3s/data/cni"],
  ]) {
    const { stdout, stderr } = await make("push", `IMAGE=${image}`, `OVERLAY=${overlay}`);
    expect(stdout, stderr).toMatch(/^apiVersion: /);
    expect(stdout).toContain(mark);
    const [named, ...others] = stdout.match(/(?<=image: ).*/g) ?? [];
    expect(others).toEqual([named]);
    expect(named).toContain(`${REGISTRY}/team/net@sha256:`);
    for (const architecture of ["amd64", "arm64"]) {
      const inspect = ["skopeo", `--override-arch=${architecture}`, "inspect", `docker://${named}`];
      expect(JSON.parse(await site.exec(inspect, { env }))).toMatchObject({
        Architecture: architecture,
        RepoTags: ["1"],
      });
    }
  }
});

test("make load imports the node's image into the kubelet's namespace", async () => {
  await using opened = await openSite();
  const { path, site, make } = opened;
  const socket = join(path, "containerd.sock");
  await writeFile(
    join(path, "config.toml"),
    'version = 2\ndisabled_plugins = ["io.containerd.grpc.v1.cri", "io.containerd.internal.v1.opt"]',
  );
  const folders = [`--root=${path}/root`, `--state=${path}/state`, `--address=${socket}`];
  const containerd = site.spawn(["containerd", `--config=${path}/config.toml`, ...folders]);
  await expect.poll(() => containerd.stderr()).toContain("successfully booted");
  // Like ssh, it hands its command to a shell.
  await writeFile(join(path, "ssh"), '#!/bin/sh\n[ "$2" = root@one ] && exec sh -c "$3"', {
    mode: 0o755,
  });
  const ctr = `CTR=env CONTAINERD_SNAPSHOTTER=native ctr --address ${socket}`;
  const loaded = await make("load", "NODES=root@one", ctr);
  expect(loaded.code, loaded.stderr).toBe(0);
  expect(await site.exec(["ctr", "-a", socket, "-n", "k8s.io", "images", "list"])).toMatch(
    new RegExp(`${NAME} .*linux/amd64`),
  );
  expect((await make("load", "NODES=root@one root@absent", ctr)).stderr).toContain("root@absent");
  expect((await make("load")).stderr).toContain("name the nodes");
});
