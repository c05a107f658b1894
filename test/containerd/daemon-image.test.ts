// The broker's image under a real containerd on a fake GKE: the startup script, then the DaemonSet's containers as its manifest has them.

import { readFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { expect, test } from "vitest";
import { parse } from "yaml";
import type { Finding } from "#core/problems/finding.ts";
import { makeDaemonImage } from "#packaging/daemon-image.ts";
import { packageVersion } from "#packaging/package.ts";
import { layOutFolder } from "#packaging/tree.ts";
import { openGkeWorld } from "#test/cloud-e2e/gke-world.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { startContainerd } from "./containerd.ts";

const DEPLOY = resolve(import.meta.dirname, "../../deploy/node");
const pod = parse(await readFile(join(DEPLOY, "daemonset.yaml"), "utf8")).spec.template.spec;

/** What a kubelet would ask of containerd, as arguments of `ctr run`. */
function runArguments({ name, image, args, securityContext, volumeMounts }: typeof pod): string {
  const mounts = volumeMounts.flatMap((mount: typeof pod) => {
    const { hostPath } = pod.volumes.find((volume: typeof pod) => volume.name === mount.name);
    if (hostPath === undefined) return [];
    const source = hostPath.path.replace("/home/kubernetes/bin", "/opt/cni/bin");
    const options = [mount.readOnly ? "ro" : "rw", mount.mountPropagation ? "rslave" : "rprivate"];
    return `--mount type=bind,src=${source},dst=${mount.mountPath},options=rbind:${options.join(":")}`;
  });
  const flags = [
    pod.hostNetwork && "--net-host",
    pod.hostPID && `--with-ns pid:/proc/${process.pid}/ns/pid`,
    securityContext.privileged && "--privileged",
    securityContext.readOnlyRootFilesystem && "--read-only",
  ];
  return [...flags.filter(Boolean), ...mounts, image, name, "cocoon-net", ...args].join(" ");
}

test("a node with nothing installed serves containers, which keep their addresses when the pod is replaced", async () => {
  await using world = await openGkeWorld();
  const { folder, namespace } = world.node;
  const at = (name: string) => join(folder, name);
  layOutFolder(at("package"));
  makeDaemonImage(at("package"), at("image.tar"), at("image"), {
    version: packageVersion(),
    seconds: 1,
  });
  await using containerd = await startContainerd({
    namespace,
    folder,
    conflists: at("host-networks"),
    plugins: at("host-plugins"),
  });
  const sh = (script: string) => containerd.shell(script);
  // A link to the distribution's plugin would lead nowhere inside the pod.
  await sh(
    'cd /opt/cni/bin; for name in bridge portmap; do [ ! -h $name ] || cp --remove-destination "$(readlink -f $name)" $name; done',
  );
  await sh("mkdir -p /var/lib/cocoon/run");
  await sh(`ctr image import ${at("image.tar")}`);
  await sh(`INIT_FLAGS='${world.init.slice(1).join(" ")}' \
    RUN_FLAGS='--env CLOUDSDK_API_ENDPOINT_OVERRIDES_COMPUTE=http://10.205.0.1:8080' ${DEPLOY}/startup-script.sh`);
  await sh(`ctr run --rm ${runArguments(pod.initContainers[0])}`);

  const [broker] = pod.containers;
  const probe = async ({ exec: { command } }: typeof pod) => {
    const words = command.map((word: string) => `'${word}'`).join(" ");
    return sh(`ctr task exec --exec-id probe broker ${words}`).then(
      () => true,
      () => false,
    );
  };
  const start = async () => {
    await sh(`ctr run --detach --log-uri file://${at("broker.log")} ${runArguments(broker)}`);
    await waitFor(() => probe(broker.readinessProbe), { what: "the readiness probe" });
  };
  const kill = () => sh("ctr task delete --force broker; ctr container delete broker");
  const cocoon = (verb: string) => sh(`ctr task exec --exec-id ${verb} broker cocoon-net ${verb}`);
  try {
    await start();
    expect(await probe(broker.livenessProbe)).toBe(true);
    await expect.poll(() => sh("ls /etc/cni/net.d")).toContain("29-cocoon-net");
    const ip = await (await containerd.runContainer("first")).address();
    await world.vpc.exec(["ping", "-c1", "-w30", ip]);
    expect(await sh("iptables-save")).toContain(`-s ${world.subnet} ! -o cni0 -j MASQUERADE`);
    expect(await sh("nft list tables bridge")).toContain("cocoon");
    expect(await readFile(at("broker.log"), "utf8")).not.toMatch(/"level":"(warn|error)/);

    // The image has the programs that the diagnosis runs.
    const diagnose = async (words: string) =>
      JSON.parse(
        await sh(
          `ctr task exec --exec-id doctor broker cocoon-net doctor ${words} -o json || true`,
        ),
      );
    const faults = async (words: string) =>
      (await diagnose(words)).filter(({ state }: Finding) => state !== "ok");
    expect(await faults(`--traffic ${ip}`)).toEqual([]);
    expect(await faults("--traffic")).toEqual([]);
    await sh(`iptables -I FORWARD -s ${ip} -j DROP`);
    expect(await faults(`--traffic ${ip}`)).toMatchObject([{ to: "outside", inferred: false }]);
    await sh(`iptables -D FORWARD -s ${ip} -j DROP`);
    const port = /veth\w+/.exec(await sh("bridge link"))?.[0];
    for (const [cut, mend, cause] of [
      [`bridge link set dev ${port} state 0`, `bridge link set dev ${port} state 3`, "disabled"],
      [`tc qdisc add dev ${port} root pfifo limit 0`, `tc qdisc del dev ${port} root`, "pfifo"],
      [`ip rule add pref 5 from ${ip} prohibit`, "ip rule del pref 5", "prohibit"],
    ] as const) {
      await sh(cut);
      expect(JSON.stringify(await faults(`--traffic ${ip}`))).toContain(cause);
      await sh(mend);
    }
    expect(await diagnose("--no-cloud")).toContainEqual(
      expect.objectContaining({ check: "uplink" }),
    );

    await kill();
    await start();
    await cocoon("fsck");
    expect(await cocoon("leases")).toContain(ip);
    expect(await (await containerd.runContainer("second")).address()).not.toBe(ip);
  } finally {
    await kill();
  }
});
