/** `templates_dir`, as aether-ops-bootstrap lays it out. Each of its files becomes an entry of the section that would hold it. */
import { readdir, stat } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { osTuningSettings } from "@aether/core/internal/bundles/components/os-tuning";
import { sshSettings } from "@aether/core/internal/bundles/components/ssh";
import { sudoersSettings } from "@aether/core/internal/bundles/components/sudoers";
import { udevSettings } from "@aether/core/internal/bundles/components/udev";
import { parseShape, type Shape } from "@aether/core/internal/bundles/format/shape";
import type { RoleSpec } from "@aether/core/internal/bundles/spec/sections";
import { usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { readLines } from "../../base/terminal/text-file.ts";
import type { GatherContext } from "./gatherer.ts";

interface Template {
  readonly path: string;
  /** Without .tmpl. */
  readonly name: string;
  readonly text: string;
}

/** By folder. What the spec itself says wins over a template. */
const mergers: Readonly<Record<string, (spec: RoleSpec, template: Template) => Partial<RoleSpec>>> = {
  "sshd_config.d": ({ ssh }, { path, name, text }) => ({
    ssh: check(path, sshSettings, { ...ssh, drop_ins: { [name]: text, ...ssh?.drop_ins } }),
  }),
  "sudoers.d": ({ sudoers }, { path, name, text }) => ({
    sudoers: check(path, sudoersSettings, { ...sudoers, drop_ins: { [name]: text, ...sudoers?.drop_ins } }),
  }),
  "udev.rules.d": ({ udev }, { path, name, text }) => ({
    udev: check(path, udevSettings, { rules: { [name]: text, ...udev?.rules } }),
  }),
  "sysctl.d": ({ os_tuning: tuning }, { path, text }) => ({
    os_tuning: check(path, osTuningSettings, { ...tuning, sysctl: { ...parseSysctl(text), ...tuning?.sysctl } }),
  }),
  "profile.d": ({ files = [] }, { name, text }) => {
    const path = `/etc/profile.d/${name}`;
    return files.some((file) => file.path === path) ? {} : { files: [...files, { path, content: text }] };
  },
};

/** The gatherer of rke2 reads these. */
const ofRke2 = new Set(["rke2-config.yaml.tmpl", "profile.d/rke2.sh"]);

export async function mergeTemplates(spec: RoleSpec, { locate }: Pick<GatherContext, "locate">): Promise<RoleSpec> {
  if (spec.templates_dir === undefined) return spec;
  const folder = locate(spec.templates_dir);
  const merged = { ...spec };
  // Backwards, so that of two files of sysctl.d the later one wins, as on a host.
  for (const entry of (await readdir(folder, { recursive: true })).toSorted().toReversed()) {
    const path = join(folder, entry);
    if (ofRke2.has(entry) || /(?:^|\/)\./.test(entry) || (await stat(path)).isDirectory()) continue;
    const merge = Object.hasOwn(mergers, dirname(entry)) ? mergers[dirname(entry)] : undefined;
    if (merge === undefined)
      throw usage(
        `the template ${printable(path)} has no place on a host`,
        `use the section files, or one of ${Object.keys(mergers).join(", ")}`,
      );
    const text = render(path, await readLines(path, { what: "the template" }), spec.aether_ops?.onramp_user ?? "aether");
    Object.assign(merged, merge(merged, { path, name: basename(entry, ".tmpl"), text }));
  }
  return merged;
}

function render(path: string, template: string, onrampUser: string): string {
  const text = template.replaceAll(/\{\{ *\.OnrampUser *\}\}/g, onrampUser);
  const action = /\{\{.{0,60}?\}\}/.exec(text)?.[0];
  if (action === undefined) return text;
  throw usage(printable(`the template ${path} has ${action}`), "only {{.OnrampUser}} is filled in: write the value");
}

/** sysctl.d(5). A line without = becomes a key without a value, which `check` refuses. */
const parseSysctl = (text: string): Readonly<Record<string, string>> =>
  Object.fromEntries(
    text
      .split("\n")
      .filter((line) => !/^\s*(?:[#;]|$)/.test(line))
      .map((line) => [line.replace(/=.*/, "").trim(), line.replace(/^[^=]*=?/, "").trim()]),
  );

function check<A extends object>(path: string, shape: Shape<A>, value: unknown): A {
  const read = parseShape(shape, value);
  if (typeof read !== "string") return read;
  throw usage(printable(`the template ${path} cannot be used: ${read}`), "change or remove it");
}
