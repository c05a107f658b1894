// A container image in the OCI layout, of one folder: written as a tarball that `ctr image import` and `docker load` read.

import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";

const MEDIA = "application/vnd.oci.image";
/** Higher levels take much longer for a slightly smaller image. */
const GZIP_LEVEL = 2;
/** GNU tar in its own order, and without the builder's users. */
const TAR = ["--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--format=gnu"];

export interface Image {
  /** As containerd calls it: with its registry and tag. */
  readonly name: string;
  /** What a container of it runs, and as whom (the image specification's `config`). */
  readonly config: object;
  /** amd64 when absent. */
  readonly architecture?: string;
}

/** `work` is an empty folder for what is in between. The times of the root's files are those that they have. */
export function writeImage(root: string, file: string, work: string, image: Image): void {
  const layout = join(work, "layout");
  mkdirSync(join(layout, "blobs/sha256"), { recursive: true });
  const addJson = (mediaType: string, value: object) =>
    addBlob(layout, mediaType, Buffer.from(JSON.stringify(value)));
  const layerFile = join(work, "layer.tar");
  execFileSync("tar", [...TAR, "-C", root, "-cf", layerFile, "."]);
  const layer = readFileSync(layerFile);
  const config = addJson("config.v1+json", {
    architecture: image.architecture ?? "amd64",
    os: "linux",
    config: image.config,
    rootfs: { type: "layers", diff_ids: [`sha256:${hashOf(layer)}`] },
  });
  const manifest = addJson("manifest.v1+json", {
    schemaVersion: 2,
    mediaType: `${MEDIA}.manifest.v1+json`,
    config,
    layers: [addBlob(layout, "layer.v1.tar+gzip", gzipSync(layer, { level: GZIP_LEVEL }))],
  });
  const tag = image.name.split(":").at(-1);
  const annotations = {
    "io.containerd.image.name": image.name,
    "org.opencontainers.image.ref.name": tag,
  };
  const index = { schemaVersion: 2, manifests: [{ ...manifest, annotations }] };
  writeFileSync(join(layout, "index.json"), JSON.stringify(index));
  writeFileSync(join(layout, "oci-layout"), JSON.stringify({ imageLayoutVersion: "1.0.0" }));
  const same = ["--mtime=@0", "--mode=u=rwX,go=rX"];
  execFileSync("tar", [...TAR, ...same, "-C", layout, "-cf", file, "."]);
}

/** Unpacks archives of {@link writeImage}, by architecture, into `layout` as one image. Returns its digest. */
export function joinImages(archives: Readonly<Record<string, string>>, layout: string): string {
  const index = join(layout, "index.json");
  const manifests = Object.entries(archives).map(([architecture, file]) => {
    execFileSync("tar", ["-C", layout, "-xf", file]);
    const { mediaType, digest, size } = JSON.parse(readFileSync(index, "utf8")).manifests[0];
    return { mediaType, digest, size, platform: { os: "linux", architecture } };
  });
  const list = { schemaVersion: 2, mediaType: `${MEDIA}.index.v1+json`, manifests };
  const joined = addBlob(layout, "index.v1+json", Buffer.from(JSON.stringify(list)));
  writeFileSync(index, JSON.stringify({ schemaVersion: 2, manifests: [joined] }));
  return joined.digest;
}

function addBlob(layout: string, mediaType: string, bytes: Buffer) {
  const hash = hashOf(bytes);
  writeFileSync(join(layout, "blobs/sha256", hash), bytes);
  return { mediaType: `${MEDIA}.${mediaType}`, digest: `sha256:${hash}`, size: bytes.length };
}

const hashOf = (bytes: Buffer): string => createHash("sha256").update(bytes).digest("hex");
