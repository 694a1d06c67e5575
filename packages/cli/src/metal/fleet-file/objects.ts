/** `aether fleet list` and `aether fleet show`. */
import { shortDigest } from "@aether/core/internal/workloads/artifact/names";
import { GroupName } from "@aether/core/internal/kernel/labels";
import type { Kind, SpecOf } from "@aether/core/internal/metal/fleet-file/kinds";
import type { Declared } from "@aether/core/internal/sources/apply/fleet-routes";
import { flattenSpec } from "@aether/core/internal/metal/fleet-file/write";
import { someOf } from "@aether/core/internal/kernel/text/some-of";
import { clientOf, type Api } from "../../base/context/api.ts";
import { labelsText } from "../../base/nodes/profile.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { exit, usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { parseName } from "../../workloads/tenancy/change.ts";
import { factLines } from "../../workloads/workload/spec-text.ts";
import { listed, type Listed } from "./commands.ts";
import { withConnection } from "../../base/context/connection.ts";

const cells: { readonly [K in Listed["kind"]]: Readonly<Record<string, (spec: SpecOf<K>) => string>> } = {
  classes: {
    PROFILE: ({ profile }) => profile ?? "-",
    WORKLOADS: ({ runsWorkloads }) => (runsWorkloads ? "yes" : "no"),
    LABELS: ({ labels }) => labelsText(labels) || "-",
  },
  profiles: {
    DRIVER: ({ system }) => system.driver,
    SYSTEM: ({ system }) =>
      system.driver === "image" ? `${system.artifact} (${shortDigest(system.digest)})` : `${system.flake}#${system.attribute}`,
    "DISK POLICY": ({ diskPolicy }) => diskPolicy ?? "-",
    NETWORK: ({ network }) => network ?? "-",
  },
  diskPolicies: {
    ROOT: ({ root }) =>
      Object.entries(root)
        .map((hint) => hint.join(" "))
        .join(", ") || "the only disk",
    WIPE: ({ wipe }) => wipe.root,
    "OTHER DISKS": ({ wipe }) => (wipe.disks.length === 0 ? wipe.others : "by hints"),
  },
  networks: {
    ADDRESSES: ({ static: range }) => (range === undefined ? "dhcp" : `${range.first} to ${range.last}`),
    BOND: ({ bond }) => bond?.mode ?? "-",
    VLAN: ({ vlan }) => String(vlan ?? "-"),
    MTU: ({ mtu }) => String(mtu ?? "-"),
  },
};

const declaredObjects = async (api: Api, kind: Kind, timeoutMs = 10_000): Promise<readonly Declared[]> =>
  (await clientOf(api).declarations.list(kind, { timeoutMs })).objects;

/** By default of all kinds that `fleet show` takes, because its completion does not know the kind that was typed. */
export const completedNames = (
  call: Invocation,
  shell: Shell,
  timeoutMs: number,
  kinds = listed.map(({ kind }): Kind => kind),
): Promise<readonly string[]> =>
  withConnection(call, shell, async ({ api }) => {
    const objects = await Promise.all(kinds.map((kind) => declaredObjects(api, kind, timeoutMs)));
    return [...new Set(objects.flat().map(({ name }) => name))];
  });

function parseKind(call: Invocation): Listed {
  const given = call.arg("kind");
  const found = listed.find(({ noun }) => noun === given);
  if (found !== undefined) return found;
  throw usage(
    `${JSON.stringify(given)} is none of ${listed.map(({ noun }) => noun).join(", ")}`,
    "for example: aether fleet list class",
  );
}

export const list: Run = async (call, shell) => {
  const { kind, plural } = parseKind(call);
  const objects = await withConnection(call, shell, ({ api }) => declaredObjects(api, kind));
  const own = Object.entries(cells[kind]) as readonly (readonly [string, (spec: object) => string])[];
  const columns: readonly Column<Declared>[] = [
    { title: "NAME", cell: ({ name }) => name },
    { title: "MACHINES", cell: ({ machines }) => String(machines), right: true },
    ...own.map(([title, cell]): Column<Declared> => ({ title, cell: ({ spec }) => printable(cell(spec)), long: "cut" })),
    { title: "USED BY", cell: ({ usedBy }) => usersText(usedBy), wide: true },
  ];
  const table = renderTable(columns, objects, call.output === "wide", shell.columns).trimEnd();
  printResult(
    call,
    shell,
    { [kind]: objects },
    objects.length === 0 ? `no ${plural}; to declare some: aether apply FILE` : table,
  );
  return exit.done;
};

export const show: Run = async (call, shell) => {
  const { kind, noun } = parseKind(call);
  const name = parseName(call, GroupName);
  const object = await withConnection(call, shell, ({ api }) => clientOf(api).declarations.get(kind, name));
  const facts = factLines({
    name,
    version: String(object.version),
    "used by": usersText(object.usedBy),
    machines: String(object.machines),
    history: `aether cluster history ${noun}/${name}`,
  });
  const keys = Array.from(flattenSpec(kind, object.spec, true), ([key, value]) => printable(`${key} = ${value}`));
  printResult(call, shell, object, `${facts}\n${keys.join("\n")}`);
  return exit.done;
};

const usersText = (users: readonly string[]): string => someOf(users, 8) || "nothing";
