import { expect, it } from "vitest";
import { findPort, parseMappings } from "./ports.ts";

it("reads [LOCAL:]PORT", () => {
  expect(parseMappings(["5432", "15432:5432", "0:http"])).toEqual([
    { local: undefined, remote: 5_432 },
    { local: 15_432, remote: 5_432 },
    { local: 0, remote: "http" },
  ]);
});

it.each(["0", "65536", "65536:80", "80:", "example.org:80", "1:example.org:80"])("refuses %s", (word) => {
  expect(() => parseMappings([word])).toThrow("is not [LOCAL:]PORT");
});

const ports = [
  { name: "dns", protocol: "udp", to: 53 },
  { name: "zones", protocol: "tcp", to: 53 },
  { name: "web", protocol: "http", to: 3_000, host: 8_080, service: 80 },
  { name: "metrics", protocol: "http" },
  { name: "syslog", protocol: "udp", to: 514 },
] as const;

it.each([
  [53, "zones", 53],
  [80, "web", 80],
  [3_000, "web", 3_000],
  [8_080, "web", 8_080],
  ["web", "web", 80],
  ["metrics", "metrics", 8_003],
])("%s is the port %s, at %d", (wanted, name, number) => expect(findPort("shop/web", ports, wanted)).toEqual({ name, number }));

it("refuses UDP and what is not declared, and lists the rest", () => {
  expect(() => findPort("shop/web", ports, 514)).toThrow("only TCP is forwarded");
  expect(() => findPort("shop/web", ports, 22)).toThrow(
    expect.objectContaining({
      message: "shop/web declares no port 22",
      hint: "its TCP ports: zones (53), web (80), metrics (8003)",
    }),
  );
});
