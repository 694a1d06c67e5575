/** What apt would do for a set of pins, and whether a rollout allows that. */
import type { OrderFor } from "../driver.ts";
import { causeIn, type Apt, type InstalledPackage } from "./apt.ts";

type Order = OrderFor<"packages">;

interface Plan {
  /** The packages that would be unpacked or configured. */
  readonly changed: readonly string[];
  readonly unpacked: readonly string[];
  /** What is not downloaded yet. */
  readonly bytes: number;
}

/** After Debian's policy, 5.6.1 and 5.6.12. To apt, a word that ends with "-" means a removal, and one that begins with it an option. */
const packageName = /^[a-z\d][a-z\d+.-]+(?::[a-z\d-]+)?$/;
const packageVersion = /^\d[A-Za-z\d.+~:-]*(?<!-)$/;

/** Packages that take effect only with a reboot, being in the kernel or in every running process. Debian does not report this by itself. */
export const isTakenUpAtBoot = (name: string): boolean =>
  /^(?:linux-(?:image|modules)-.*|(?:intel|amd64)-microcode|libc6|libssl\d.*|systemd|dbus(?:-daemon|-broker)?)(?::.*)?$/.test(
    name,
  );

export function installWords({ system, allowOlder }: Order): readonly string[] {
  const pins = Object.entries(system.packages).map(([name, version]) => {
    if (packageName.test(name) && packageVersion.test(version)) return `${name}=${version}`;
    throw new Error(`${JSON.stringify(`${name}=${version}`)} is no name and version of a Debian package`);
  });
  // `--fix-broken` completes an installation that was cut. A package that others hold is changed only if it is pinned.
  const rules = ["--no-remove", "--no-install-recommends", "--fix-broken", "--allow-change-held-packages"];
  return [...rules, ...(allowOlder ? ["--allow-downgrades"] : []), ...pins];
}

/**
 * To apt, a package whose unpacking was cut is installed. Null if there is none that the plan leaves out. The pins that are still to come
 * are named too, or apt would choose their versions.
 */
export function repairWords(
  order: Order,
  installed: ReadonlyMap<string, InstalledPackage>,
  unpacked: readonly string[],
): readonly string[] | null {
  const cut = [...installed.values()].filter(({ name, state }) => state === "half-installed" && !unpacked.includes(name));
  if (cut.length === 0) return null;
  const toCome = Object.entries(order.system.packages).filter(([name, version]) => installed.get(name)?.version !== version);
  const packages = Object.fromEntries([...cut.map(({ name, version }) => [name, version] as const), ...toCome]);
  return ["--reinstall", ...installWords({ ...order, system: { ...order.system, packages } })];
}

export async function planChange(apt: Apt, order: Order): Promise<Plan> {
  const words = installWords(order);
  const plan = await apt.simulate(words);
  if (!plan.isOk) {
    const listed = (verb: string) =>
      new RegExp(`will be ${verb}:\\n((?:  .*\\n)+)`).exec(plan.output)?.[1]?.trim().replaceAll(/\s+/g, ", ");
    const removed = listed("REMOVED");
    const older = listed("DOWNGRADED");
    if (removed !== undefined)
      throw new Error(`the pins would remove ${removed}; a rollout removes no package, so do that on the host`);
    if (older !== undefined && !order.allowOlder)
      throw new Error(`the pins are older than what is installed of ${older}; start the rollout with --allow-older`);
    throw new Error(`apt cannot install the pins: ${causeIn(plan)}`);
  }
  const sizes = [...(await apt.listDownloads(words)).output.matchAll(/^'.*' \S+ (\d+)/gm)];
  return {
    changed: plan.output.match(/(?<=^(?:Inst|Conf) )\S+/gm) ?? [],
    unpacked: plan.output.match(/(?<=^Inst )\S+/gm) ?? [],
    bytes: sizes.reduce((sum, [, size]) => sum + Number(size), 0),
  };
}
