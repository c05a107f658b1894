// The raw keys of a site's etcd or Redis as JSON, and back, without any code of the product.

import type { Site } from "./site.ts";

interface EtcdKey {
  key: string;
  value: string;
  created: number;
  modified: number;
}

const toBase64 = (text: string) => Buffer.from(text).toString("base64");
const fromBase64 = (text = "") => Buffer.from(text, "base64").toString();

async function etcd({ lan, store }: Site, path: string, body: object) {
  const url = `${store?.url.replace("etcd:", "http:")}/v3/kv/${path}`;
  return JSON.parse(
    await lan.exec(["curl", "-sSf", "--noproxy", "*", "-d", JSON.stringify(body), url]),
  );
}

const redis = ({ lan, store }: Site, script: string, argument = "") =>
  lan.exec(["redis-cli", "-e", "-u", store?.url ?? "", "EVAL", script, "0", argument]);

const REDIS_DUMP = `local dump = {}
for _, key in ipairs(redis.call('KEYS', '*')) do
  if redis.call('TTL', key) < 0 then
    dump[key] = redis.call('DUMP', key):gsub('.', function(byte) return string.format('%02x', byte:byte()) end)
  end
end
return cjson.encode(dump)`;
const REDIS_LOAD = `for key, hex in pairs(cjson.decode(ARGV[1])) do
  redis.call('RESTORE', key, 0, (hex:gsub('..', function(pair) return string.char(tonumber(pair, 16)) end)))
end`;

/** Keys that expire are left out. */
export async function dumpStore(site: Site): Promise<unknown> {
  if (site.store?.name !== "etcd") return JSON.parse(await redis(site, REDIS_DUMP));
  const all = { key: toBase64("\0"), range_end: toBase64("\0") };
  const { kvs }: { kvs: Record<string, string>[] } = await etcd(site, "range", all);
  return kvs
    .filter(({ lease }) => lease === undefined)
    .map(({ key, value, create_revision, mod_revision }): EtcdKey => ({
      key: fromBase64(key),
      value: fromBase64(value),
      created: Number(create_revision),
      modified: Number(mod_revision),
    }));
}

/** Fills an empty store. etcd's keys get their original revisions, which resource versions are made of. */
export async function loadStore(site: Site, dump: unknown): Promise<void> {
  if (site.store?.name !== "etcd")
    return void (await redis(site, REDIS_LOAD, JSON.stringify(dump)));
  const keys = dump as EtcdKey[];
  for (let revision = 2; keys.some(({ modified }) => modified >= revision); revision++) {
    const written = keys.filter(
      ({ created, modified }) => created === revision || modified === revision,
    );
    const success = [...written, { key: "/filler", value: "" }].map(({ key, value }) => ({
      request_put: { key: toBase64(key), value: toBase64(value) },
    }));
    await etcd(site, "txn", { success });
  }
}
