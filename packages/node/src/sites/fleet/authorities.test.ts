import { expect, it } from "vitest";
import { phaseRoles } from "@aether/core/internal/identity/rotation/transitions";
import type { World } from "@aether/core/internal/kernel/world";
import { caPin } from "../../base/pki/ca-bundle.ts";
import { deriveCa } from "../../base/pki/cluster-ca.ts";
import { announcedAuthorities } from "./authorities.ts";

const certificateOf = async (secret: string): Promise<string> => (await deriveCa(secret.repeat(32), "shop")).certificate;
const cas = { previous: await certificateOf("a"), next: await certificateOf("b") };

it.each([
  ["distributing", ["previous"]],
  ["reissuing", ["next", "previous"]],
  ["switching", ["next", "previous"]],
  ["retiring", ["next"]],
] as const)("a site whose rotation is %s names the key first that it will go on signing with", (phase, wanted) => {
  const world = { get: () => ({ row: { phase, next: { pin: caPin(cas.next) } } }) } as unknown as World;
  const tls = { ca: phaseRoles[phase].trusts.map((role) => cas[role]).join("\n") };
  expect(announcedAuthorities(tls, { world })().map(caPin)).toEqual(wanted.map((role) => caPin(cas[role])));
});
