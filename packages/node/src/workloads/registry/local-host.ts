import { BlockList, isIPv6 } from "node:net";
import { isMetadataHost } from "@aether/cloud/internal/http/endpoints";

const local = new BlockList();
for (const network of [
  "0.0.0.0/8",
  "127.0.0.0/8",
  "169.254.0.0/16",
  "::/127",
  "fe80::/10",
  "fd00:ec2::/32",
  "fd20:ce::254/128",
]) {
  const [address = "", bits] = network.split("/");
  local.addSubnet(address, Number(bits), isIPv6(address) ? "ipv6" : "ipv4");
}

/** Whether a registry's host is written as this machine, a link-local address or a cloud's metadata service. No name is resolved. */
export function isLocalHost(host: string): boolean {
  // URL gives each address one spelling.
  const url = new URL(`https://${host}`);
  url.port = "";
  url.hostname = url.hostname.replace(/\.$/, "");
  const name = url.hostname.replaceAll(/^\[|\]$/g, "");
  return /(?:^|\.)localhost$/.test(name) || isMetadataHost(url) || local.check(name, isIPv6(name) ? "ipv6" : "ipv4");
}
