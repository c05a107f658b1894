// Isolates VM ports from each other, by the port's flag or by a rule.
// With br_netfilter, the kernel bridges a packet whose destination NAT has changed. The flag would drop it, and the rule does not.

import { guardSets } from "#broker/node/guard-sets.ts";
import { isProbePort } from "#core/ledger/probe.ts";
import { type BridgePort, assignedMac } from "#broker/bridge/links.ts";
import type { PortFlags } from "#broker/node/port-kernel.ts";
import type { DirectRole } from "./grant-elements.ts";
import type { SetElement } from "./guard-tables.ts";
import { element } from "./port-elements.ts";

/** `cni-vm`: a VM that has its address from CNI. */
export type PortUser = "vm" | "cni-vm" | "other";

export interface IsolationPlan {
  readonly elements: readonly SetElement[];
  /** Undefined if the port has the right flags. */
  readonly flags: PortFlags | undefined;
}

export class PortIsolation {
  /** Whether the isolating rule is in the kernel. */
  byRule = false;
  /** Whether the rules for partners are in the kernel. */
  passesPartners = false;
  readonly #setting: boolean | "strict";
  readonly #plainPortsOpen: boolean;
  /** The flags that the broker is responsible for, by port. A flag that the operator set on another port stays. */
  readonly #owned = new Map<number, PortFlags>();
  /** Ports whose flag is an earlier broker's if they turn out to be a VM's. */
  readonly #presumed = new Set<number>();

  constructor(setting: boolean | "strict", plainPortsOpen: boolean) {
    this.#setting = setting;
    this.#plainPortsOpen = plainPortsOpen;
  }

  /** The Go version isolated only the bridge plugin's ports. A node that came from it leaves the others connected. */
  spares(link: BridgePort): boolean {
    return this.#plainPortsOpen && assignedMac(link) === undefined && !isProbePort(link.name);
  }

  /** An earlier broker isolated the port, or put it into hairpin mode. */
  recall(port: number, owned: PortFlags): void {
    this.#owned.set(port, owned);
  }

  /** No set says who isolated the port. The broker learns only later whether a veth is a VM's. */
  presume(port: number): void {
    this.#presumed.add(port);
  }

  forget(port: number): void {
    this.#presumed.delete(port);
    this.#owned.delete(port);
  }

  ownsHairpin(port: number): boolean {
    return this.#owned.get(port)?.hairpin === true;
  }

  plan(link: BridgePort, given: PortUser, role?: DirectRole): IsolationPlan {
    const user = this.spares(link) ? "other" : given;
    const { index, name } = link;
    const { isolated: wasOwned = false, hairpin = false } = this.#owned.get(index) ?? {};
    const isolated = (user === "vm" && this.#presumed.delete(index)) || wasOwned;
    const isRouted = user === "vm" && this.byRule;
    const isCovered =
      user === "vm" ? this.#setting !== false : user === "cni-vm" && this.#setting === "strict";
    const isIsolated = isCovered && role !== "router";
    const isFloating = isIsolated && role === "partner" && this.passesPartners;
    const flags = {
      isolated: isIsolated ? !isRouted && !isFloating : link.isolated && !isolated,
      // A VM reaches itself through a Service only in hairpin mode.
      hairpin: isRouted || (link.hairpin === true && !hairpin),
    };
    // A flag stays the broker's until the kernel reports that it is off.
    const owned = {
      isolated: isIsolated || (isolated && link.isolated),
      hairpin: isRouted || (hairpin && link.hairpin === true),
    };
    this.#owned.set(index, owned);
    const elements: SetElement[] = [];
    if (owned.isolated) elements.push(element(guardSets.isolated, name));
    else if (!link.isolated)
      elements.push(element(guardSets.shared, name), element(guardSets.flooded, "255.255.255.255"));
    if (isFloating) elements.push(element(guardSets.floating, name));
    if (owned.hairpin) elements.push(element(guardSets.hairpin, name, name));
    const isSet = flags.isolated === link.isolated && flags.hairpin === (link.hairpin === true);
    return { elements, flags: isSet ? undefined : flags };
  }
}
