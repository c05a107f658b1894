// The static hosts in libvirt's XML, dnsmasq's lines and /etc/ethers.

import { expect, test } from "vitest";
import { numberedLines, readHostLines } from "#cli/hosts/dnsmasq-hosts.ts";
import { readLibvirtHosts } from "#cli/hosts/libvirt-hosts.ts";

const MAC = "52:54:00:0a:00:01";
const read = (text: string) => readHostLines([[7, text]]);

test.for([
  `dhcp-host=${MAC},10.9.0.5,db`,
  ` dhcp-host = db , ${MAC.toUpperCase()} , 10.9.0.5 # the database, 10.9.0.6`,
  `--dhcp-host="${MAC},10.9.0.5,db"`,
  `dhcp-host=01-${MAC},10.9.0.5/24,db,`,
  `${MAC},10.9.0.5,db`,
  "52:54:0:a:0:1\t10.9.0.5 db",
  "52-54-00-0A-00-01 10.9.0.5 db",
])("%s", (text) => {
  expect(read(text).hosts).toEqual([
    { line: 7, mac: MAC, ip: "10.9.0.5", name: "db", ignored: [] },
  ]);
});

test("lease times, tags and IPv6 addresses are named as ignored", () => {
  expect(read(`dhcp-host=${MAC},id:*,set:red,10.9.0.5,[::5],12h`).hosts).toEqual([
    { line: 7, mac: MAC, ip: "10.9.0.5", ignored: ["id:*", "set:red", "[::5]", "12h"] },
  ]);
});

test.for([
  [`dhcp-host=${MAC},ignore`, "cannot ignore"],
  [`dhcp-host=${MAC},52:54:00:0a:00:02,10.9.0.5`, "only one of"],
  ["dhcp-host=52:54:00:*:*:*,10.9.0.5", "is not a single MAC"],
  ["dhcp-host=52-54-00-0a-00,10.9.0.5", "is not a single MAC"],
  [`dhcp-host=${MAC},10.9.0`, '"10.9.0" is not'],
  ["dhcp-host=id:01:02,db,10.9.0.5", "client identifier"],
] as const)("%s cannot be used", ([text, fault]) => {
  expect(read(text).hosts).toMatchObject([{ line: 7, fault: expect.stringContaining(fault) }]);
});

test("other options are no hosts, and further files are named", () => {
  for (const text of ["", `#dhcp-host=${MAC},db`, "bind-interfaces", `dhcp-mac=set:a,${MAC}`])
    expect(read(text)).toEqual({ hosts: [], includes: [] });
  expect(read("dhcp-hostsfile=/etc/hosts.dhcp")).toEqual({ hosts: [], includes: [7] });
});

test("a network's DHCP hosts have their lines; comments and DNS records are left out", () => {
  const { hosts } = readLibvirtHosts(`<?xml version="1.0"?>
<!-- Größe 🙂 <host mac='52:54:00:0a:00:09' ip='10.9.0.9'/> -->
<network xmlns:dnsmasq='http://libvirt.org/schemas/network/dnsmasq/1.0'>
  <dns><host ip='10.9.0.2'><hostname>alias</hostname></host></dns>
  <ip address='10.9.0.1'><dhcp>
    <host ip="10.9.0.5"
          name='db' mac='${MAC}'><lease expiry='0'/></host>
    <host mac='${MAC}' address='10.9.0.6'/>
    <host id='0:1' name='six' ip='fd00::6'/>
  </dhcp></ip>
  <dnsmasq:options><dnsmasq:option value='dhcp-host=52:54:00:0a:00:02,web'/></dnsmasq:options>
</network>`);
  expect(hosts).toMatchObject([
    { line: 6, mac: MAC, ip: "10.9.0.5", name: "db", fault: undefined, ignored: ["<lease>"] },
    { line: 8, fault: "<host> has no attribute address" },
    { line: 9, fault: "a VM's IPv6 address follows from its IPv4 address" },
    { line: 11, name: "web" },
  ]);
});

test("a fragment is read, and a cut file is refused", () => {
  const host = `<host mac='${MAC}' ip='10.9.0.5'/>\n`;
  expect(readLibvirtHosts(host + host).hosts).toMatchObject([{ line: 1 }, { line: 2 }]);
  expect(readLibvirtHosts(`<network>\n${host}`).hosts).toMatchObject([
    { fault: expect.stringContaining("not XML") },
  ]);
});

// dnsmasq 2.90 accepts each of these lines with --test.
test.for([
  "deadbeefcafe",
  "0a0b.0c0d.0e0f",
  "52-54-00-0a-00-09",
  "db-01-a-web",
  "1.2.example.com",
  "10.9.0",
  "web.lab+1",
  "büro",
  "web.",
])("%s is a host name beside a MAC and an address", (name) => {
  expect(read(`dhcp-host=${MAC},${name},10.9.0.5`).hosts).toEqual([
    { line: 7, mac: MAC, ip: "10.9.0.5", name, ignored: [] },
  ]);
});

test("a name that only begins like a MAC or an address needs neither beside it", () => {
  expect(read("dhcp-host=db-01-a-web,10.9.0.5").hosts).toMatchObject([{ fault: undefined }]);
  expect(read(`dhcp-host=${MAC},1.2.example.com`).hosts).toMatchObject([{ fault: undefined }]);
});

test("lines keep their numbers, and the reading stops beyond the limit of hosts", () => {
  const text = `\r\n# note\n\n ${`${MAC} 10.9.0.5\r\n`.repeat(5_000)}`;
  const { hosts } = readHostLines(numberedLines(text));
  expect([hosts.length, hosts[0]?.line, hosts.at(-1)?.line]).toEqual([4_097, 4, 4_100]);
});

test("a long line, long XML and deep XML are refused, and a long comment is not", () => {
  const faultOf = ({ hosts }: { hosts: readonly { fault?: string | undefined }[] }) =>
    hosts[0]?.fault;
  expect(faultOf(read(`${MAC},10.9.0.5,${" ".repeat(5_000)}db`))).toContain("4096 characters");
  expect(faultOf(read(`${MAC},10.9.0.5 # ${"x".repeat(5_000)}`))).toBeUndefined();
  expect(faultOf(readLibvirtHosts("<a/>".repeat(1_000_001)))).toContain("4000000 characters");
  const deep = "<a>".repeat(100_000) + "</a>".repeat(100_000);
  expect(faultOf(readLibvirtHosts(deep))).toContain("nested too deeply");
});
