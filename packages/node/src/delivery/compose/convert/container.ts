/** What a service runs, and how: image, command, privileges and restarts. */
import { isCdiName, isRemote } from "../read/long-form.ts";
import { child, entriesOf, isTrue, itemsOf, scalarText, textAt, textsOf, type Node } from "../read/tree.ts";
import { literal, unlessEmpty, type Conversion, type Table, type Take } from "./conversion.ts";
import { hideInCommand } from "./hidden-values.ts";

const literalOf = (node: Node | undefined): string | undefined => node && literal(scalarText(node) ?? "");

const textTable = (node: Node | undefined): Record<string, string> =>
  Object.fromEntries(
    [...entriesOf(node)].flatMap(([name, one]) => (one.value === null ? [] : [[name, literal(scalarText(one) ?? "")]])),
  );

export function convertImage(c: Conversion, take: Take, service: Node): Table {
  const image = literalOf(take("image"));
  // Compose finds an image that another service builds on the same computer. A registry may have a stranger's under that name.
  const tagOf = (one: Node) => textAt(one, "image")?.replace(/:latest$/, "");
  const builds = [...c.project.services.values()].flatMap((other) =>
    image && tagOf(other) === tagOf(service) ? (child(other, "build") ?? []) : [],
  );
  const written = take("build") ?? builds[0];
  const [first = "", second] = image?.split("/") ?? [];
  const namesRegistry = second !== undefined && /[.:]|^localhost$/.test(first);
  // Compose too pulls the image first, and builds only one that no registry has. A git source cannot build, so it pulls what CI has
  // pushed, but never a short name, which may be a stranger's at Docker Hub.
  const isPulled = isRemote(textAt(written, "context") ?? "") || (c.computer.commit !== undefined && namesRegistry);
  const build = image && isPulled ? undefined : written;
  if (build === undefined) {
    if (!image) return c.note("refused", service.place, `${service.place.key} has neither image nor build`, "add one") ?? {};
    if (second === undefined) return { image: `docker.io/library/${image}` };
    return { image: namesRegistry ? image : `docker.io/${image}` };
  }
  const field = c.open(build, "build");
  const context = scalarText(field("context")) ?? c.project.folder;
  if (isRemote(context)) c.note("refused", build.place, `${build.place.key} is a URL`, "clone it, and name the folder");
  c.note(
    c.computer.commit === undefined ? "local" : "refused",
    build.place,
    `a git source refuses ${build.place.key}`,
    "let CI build and push the image, and name it with its registry: image: ghcr.io/TEAM/NAME:TAG",
  );
  for (const [name, { place, uses = [] }] of entriesOf(field("args")))
    if (uses.length > 0)
      c.note(
        "local",
        place,
        `the blueprint has the value of the build argument ${name}`,
        `to keep it out, write "\${env:${name}}" there`,
      );
  const dockerfile = literalOf(field("dockerfile"));
  const target = literalOf(field("target"));
  const platform = literalOf(take("platform"));
  return { build: { context: c.pathOf(context), dockerfile, target, platform, args: unlessEmpty(textTable(field("args"))) } };
}

/** As in Docker, an entrypoint also drops the image's CMD, and a command alone keeps the image's entrypoint. */
export function convertCommand(c: Conversion, take: Take, service: string): Table {
  const entrypoint = take("entrypoint");
  const command = take("command");
  const words = [...itemsOf(entrypoint), ...itemsOf(command)].map((word) => hideInCommand(c, service, word));
  const emptied = words.length === 0 ? (entrypoint ?? command) : undefined;
  if (emptied !== undefined)
    c.note(
      "changed",
      emptied.place,
      `${emptied.place.key} is empty, so the image's own holds`,
      "write the program as entrypoint",
    );
  return {
    [entrypoint === undefined ? "args" : "command"]: unlessEmpty(words),
    user: literalOf(take("user")),
    working_dir: literalOf(take("working_dir")),
  };
}

export function convertPrivileges(c: Conversion, take: Take): Table {
  const names = (key: string) => unlessEmpty(textsOf(take(key)).map((name) => name.toUpperCase().replace(/^CAP_/, "")));
  const byPath = itemsOf(take("devices")).filter((entry) => !isCdiName(textAt(entry, "source") ?? ""));
  const devices = byPath.map((entry) => {
    const field = c.open(entry, "device");
    const source = scalarText(field("source"));
    const path = scalarText(field("target"));
    const permissions = scalarText(field("permissions")) ?? "rwm";
    return { source, path: path === source ? undefined : path, read_only: !permissions.includes("w") || undefined };
  });
  return {
    read_only_root: isTrue(take("read_only")) || undefined,
    capabilities: names("cap_add"),
    drop_capabilities: names("cap_drop"),
    sysctls: unlessEmpty(textTable(take("sysctls"))),
    devices: unlessEmpty(devices),
  };
}

const restartRules = new Map(
  Object.entries({ no: "never", false: "never", none: "never", "unless-stopped": "always", any: "always" }),
);

/** Undefined: the file does not say. */
export function convertRestart(c: Conversion, take: Take): Table | undefined {
  const written = c.open(take("deploy"), "deploy")("restart_policy");
  const policy = c.open(written, "restart_policy");
  const [short, count] = scalarText(take("restart"))?.split(":") ?? [];
  const when = written === undefined ? short : (scalarText(policy("condition")) ?? "any");
  const attempts = Number(scalarText(policy("max_attempts")) ?? count ?? 0) || undefined;
  return when === undefined ? undefined : { when: restartRules.get(when) ?? when, attempts, delay: scalarText(policy("delay")) };
}
