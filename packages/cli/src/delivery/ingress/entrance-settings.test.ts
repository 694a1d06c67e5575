import { hostDefaults } from "@aether/core/internal/delivery/ingress/defaults";
import { expect, it } from "vitest";
import type { EntranceSettings } from "@aether/core/internal/delivery/ingress/settings";
import type { Invocation } from "../../base/terminal/command.ts";
import { withFlags } from "./entrance-settings.ts";

function opened(flags: Readonly<Record<string, unknown>>, before: Partial<EntranceSettings> = {}): EntranceSettings {
  const given = (name: string) => flags[name];
  const call = { text: given, integer: given, duration: given, texts: (name: string) => flags[name] ?? [] };
  return withFlags(call as unknown as Invocation, { ...hostDefaults, ...before });
}

it("keeps trust and limits that are not given, and forgets a limit that is set to its default", () => {
  const before = { trustedProxies: ["10.0.0.0/8"], proxyProtocol: true, limits: { queueMs: 5_000 } } as const;
  expect(opened({ "max-header-size": "64KiB" }, before)).toMatchObject({
    ...before,
    limits: { queueMs: 5_000, headerBytes: 65_536 },
  });
  expect(opened({ "trusted-proxy": ["none"], "proxy-protocol": "off", "queue-timeout": 30_000 }, before)).toEqual({
    ...hostDefaults,
    trustedProxies: [],
  });
  expect(opened({ "trusted-proxy": ["10.0.0.1, fd00::/8", "10.0.0.1"] }).trustedProxies).toEqual(["10.0.0.1", "fd00::/8"]);
  expect(opened({})).toEqual(hostDefaults);
});

it.each([
  ["trusted-proxy", ["10.0.0.0/33"]],
  ["trusted-proxy", ["balancer.example.com"]],
  ["trusted-proxy", ["::1 if TRUE"]],
  ["proxy-protocol", "v2"],
  ["max-header-size", "1MiB"],
  ["max-header-size", "large"],
  ["idle-timeout", 0],
])("refuses --%s %j by its name", (flag, value) => {
  expect(() => opened({ [flag]: value })).toThrow(`--${flag}`);
});
