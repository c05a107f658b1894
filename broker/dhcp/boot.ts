// Network boot: which kind of firmware asks, and which file it gets.

import { isBootUrl } from "#core/dhcp-values.ts";
import type { OptionField, OptionMap } from "./option-fields.ts";
import { text, uint16 } from "./option-shapes.ts";
import { fieldOf, options } from "./options.ts";
import type { BootClient, DhcpSettings } from "./settings.ts";

// These codes are not in the option table, because `dhcp.options` may set them.
const VENDOR_CLASS = 60;
const USER_CLASS = 77;
const ARCHITECTURE = 93;
/** iPXE sends this option even when a script has changed its user class. */
const IPXE_FEATURES = 175;

/** IANA's processor architecture types (RFC 4578): the PC BIOS, and UEFI on x86 and Arm. */
const BIOS = 0;
const UEFI: ReadonlySet<number> = new Set([6, 7, 9, 10, 11]);
const HTTP_CLIENT = "HTTPClient";

/** What the client is, the most specific first. Empty for an operating system. */
export function bootClientOf(from: OptionMap): readonly BootClient[] {
  const kinds: BootClient[] = [];
  if (from.has(IPXE_FEATURES) || textOf(from.get(USER_CLASS)) === "iPXE") kinds.push("ipxe");
  const types = from.get(ARCHITECTURE);
  const type = types && uint16.decode(types.subarray(0, 2));
  if (textOf(from.get(VENDOR_CLASS))?.startsWith(HTTP_CLIENT) === true)
    kinds.push("uefiHttp", "uefi");
  else if (type === BIOS) kinds.push("bios");
  else if (type !== undefined && UEFI.has(type)) kinds.push("uefi");
  return kinds;
}

const textOf = (bytes: Uint8Array | undefined): string | undefined => bytes && text.decode(bytes);

export interface BootFile {
  /** For the header's file field. */
  readonly name: Uint8Array;
  /** Option 67. */
  readonly onRequest: readonly OptionField[];
  readonly always: readonly OptionField[];
}

const NO_FILE: BootFile = { name: new Uint8Array(0), onRequest: [], always: [] };

/** The first file that is set for one of the client's kinds, else the common one. HTTP boot takes the first URL. */
export function bootFileFor(kinds: readonly BootClient[], settings: DhcpSettings): BootFile {
  const files = kinds.flatMap((kind) => settings.bootFiles[kind] ?? []);
  if (settings.bootFile !== undefined) files.push(settings.bootFile);
  const url = kinds.includes("uefiHttp") ? files.find(isBootUrl) : undefined;
  const file = url ?? files[0];
  if (file === undefined) return NO_FILE;
  return {
    name: text.encode(file),
    onRequest: [fieldOf(options.bootFile, file)],
    // UEFI's HTTP boot ignores an offer without this vendor class.
    always: url === undefined ? [] : [{ code: VENDOR_CLASS, value: text.encode(HTTP_CLIENT) }],
  };
}
