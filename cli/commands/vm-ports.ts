// cocoon-net vm attach and vm detach: connect a VM's port to the node, and take it away again.

import { Command, InvalidArgumentError } from "commander";
import type { AttachAnswer } from "#api/vm-ports.ts";
import type { Context } from "#cli/context.ts";
import { outputOption, showAnswer } from "#cli/output.ts";
import { addSettings } from "#cli/setting-options.ts";

const ATTACH_NOTES = `
Examples:
  cocoon-net vm attach web-1 --port tap0 -o json
  cocoon-net vm attach web-1 --port tap0 --policy public
  cocoon-net vm attach web-1 --port tap0 --mac 52:54:00:12:34:56 --incoming

The network is ready when the command returns. It is safe to repeat. A second port is a second interface.`;

const DETACH_NOTES = `
Examples:
  cocoon-net vm detach web-1

The ports leave the bridge, and are yours to delete. The command is safe to repeat.`;

/** An unset shell variable must not stand for all ports. */
function portName(text: string): string {
  if (text === "") throw new InvalidArgumentError("Give the name of an interface, such as tap0.");
  return text;
}

interface AttachFlags {
  readonly port: string;
  readonly mac?: string;
  readonly ip?: string;
  readonly incoming?: true;
  readonly policy?: string;
}

export function attachCommand(context: Context): Command {
  const command = new Command("attach")
    .description("give a VM an address, and put its port on the bridge")
    .argument("<name>", "the VM's name")
    .requiredOption("--port <interface>", "its tap, or the host's end of its veth", portName)
    .option("--mac <mac>", "the guest's MAC; default: its last one, or a new one")
    .option("--ip <address>", "its address; default: its reserved or last one, or a free one")
    .option(
      "--policy <name>",
      "its network policy, or '' for the node's default; default: its last one",
    )
    .option("--incoming", "lease nothing, because the VM will migrate here with its address")
    .addOption(outputOption())
    .addHelpText("after", ATTACH_NOTES);
  return addSettings(command, "vm").action(async (name: string) => {
    const { port, mac, ip, incoming, policy } = command.opts<AttachFlags>();
    const client = context.client(await context.config(command));
    const answer = await client.attachVm(name, port, { mac, ip, incoming, policy });
    await showAnswer(context, command, answer, () => attachedText(answer));
  });
}

export function detachCommand(context: Context): Command {
  const command = new Command("detach")
    .description("take a VM's ports off the bridge, and end their leases")
    .argument("<name>", "the VM's name, or one of its MACs")
    .option("--port <interface>", "only this port", portName)
    .addOption(outputOption())
    .addHelpText("after", DETACH_NOTES);
  return addSettings(command, "vm").action(async (name: string) => {
    const client = context.client(await context.config(command));
    const answer = await client.detachVm(name, command.opts<{ port?: string }>().port);
    const released = answer.released.join(", ") || "nothing";
    await showAnswer(context, command, answer, () => `released ${released}\n`);
  });
}

function attachedText(answer: AttachAnswer): string {
  const { name, port, mac, mtu, ip, ipv6, dns = [], ipv6Dns = [], kernelArgs } = answer;
  const lines = {
    mac,
    ip: ip && `${ip}/${answer.prefixLength} via ${answer.gateway}`,
    ipv6: ipv6 && `${ipv6}/${answer.ipv6PrefixLength} via ${answer.ipv6Gateway}`,
    dns: [...dns, ...ipv6Dns].join(" "),
    mtu,
    policy: answer.policyInForce,
    kernel: kernelArgs,
  };
  const shown = Object.entries(lines).filter(([, value]) => value);
  return `attached ${name} to ${port}\n${shown.map(([key, value]) => `  ${key.padEnd(8)}${value}\n`).join("")}`;
}
