/**
 * Every command in a shell block of the start pages, the handbook and the runbooks runs in a test. A test either types a page's whole
 * transcript, or takes commands from a `ManualPage`. The commands that no test runs stand below, each with its reason.
 */
import { globSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { expect, it } from "vitest";
import { localPages } from "../../packages/cli/src/testing/local-pages.ts";
import { docsFolder, ManualPage } from "../../packages/cli/src/testing/manual-page.ts";
import type { PageCommand } from "../../packages/cli/src/testing/page.ts";

const root = join(docsFolder, "..");

const fromInternet = "it installs packages from the internet on the reader's computer";
const realRegistry = "it needs a registry that the reader's nodes pull from";
const ownCleanUp = "its test goes on with the lab, and cleans up in its own way";
const secondTerminal = "it watches the lab's machines from a second terminal; the lab's test reads the same without watching";

/** The page, the beginning of the command, and why no test runs it. */
const unrun = [
  ["start/bring-a-virtual-machine.md", "apt-get install", fromInternet],
  ["start/build-an-application.md", "sudo apt install", fromInternet],
  ["start/run-wordpress.md", "sudo apt install", fromInternet],
  ["start/six-machines-in-a-lab.md", "sudo apt-get install", fromInternet],
  ["start/six-machines-in-a-lab.md", "aether machine list --watch", secondTerminal],
  ["start/six-machines-in-a-lab.md", "aether lab console", secondTerminal],
  ["start/break-a-release.md", "aether lab up", "its test installs the machine with the previous release instead"],
  ["start/break-a-release.md", "aether workload remove", ownCleanUp],
  ["start/break-a-release.md", "aether lab down", ownCleanUp],
  ["start/break-a-release.md", "rm -r site", ownCleanUp],
  ["start/machines-from-kubernetes.md", "skopeo copy", realRegistry],
  ["start/machines-from-kubernetes.md", "helm install", realRegistry],
  ["handbook/pipelines.md", "docker build", "the Dockerfile is the reader's own"],
  ["handbook/pipelines.md", "docker push", realRegistry],
  ["handbook/change-hosts.md", "aether node reboot", "hosts of the lab share one boot id; the template postgres tests a reboot"],
  ["handbook/install.md", "sudo dnf install", "it needs RHEL; the RPM's test installs the package with rpm"],
] as const;

/** Who types all `console` blocks of a page, below packages/cli/src. */
const transcripts = {
  "start/break-a-release.md": "maintenance/rollout/in-lab.process.test.ts",
  "start/bring-a-virtual-machine.md": "workloads/migration/tutorial.process.test.ts",
  "start/build-an-application.md": "journey/tutorial.process.test.ts",
  "start/run-a-database.md": "database.process.test.ts",
  "start/run-etcd.md": "delivery/templates/etcd.process.test.ts",
  "start/run-postgresql.md": "delivery/templates/postgres.process.test.ts",
  "start/run-wordpress.md": "delivery/templates/wordpress.process.test.ts",
  "start/ship-a-service.md": "delivery/deploy/deploy.process.test.ts",
  // The suite skips the drain and the fence of this page, and `npm run lab` types them.
  "start/six-machines-in-a-lab.md": "metal/lab/testing/tutorial.ts",
  "handbook/machine-lost.md": "cluster/hosts/pages.process.test.ts",
};

const describeCommand = (page: string, { text }: PageCommand): string => `${page}: ${text}`;
const listCommands = (page: string): readonly PageCommand[] => new ManualPage(page).blocks.flat();

/** By the name of its constant. */
function findPages(source: string, declaration: string): ReadonlyMap<string, string> {
  const matches = source.matchAll(new RegExp(String.raw`${declaration} (\w+) = new ManualPage\("([^"]+)"`, "g"));
  return new Map(matches.map(([, name = "", page = ""]) => [name, page]));
}

/** Throws if a test takes a command that its page no longer has. */
function listTakenCommands(): readonly string[] {
  const files = globSync("{packages/*/src,packaging}/**/{*.process.test,testing/**/*}.ts", { cwd: root });
  const sources = files.map((file) => readFileSync(join(root, file), "utf8"));
  const exported = findPages(sources.join("\n"), "export const");
  return sources.flatMap((source) => {
    const pages = new Map([...exported, ...findPages(source, "const")]);
    return [...source.matchAll(/(\w+)\s*\.(command|block|script)\(\s*"([^"]+)"/g)].flatMap(
      ([, name = "", way, beginning = ""]) => {
        const path = pages.get(name);
        if (path === undefined) return [];
        const page = new ManualPage(path);
        const commands = way === "command" ? [page.command(beginning)] : page.block(beginning);
        return commands.map((command) => describeCommand(path, command));
      },
    );
  });
}

const taken = listTakenCommands();
const excused = unrun.map(([page, beginning]) => describeCommand(page, new ManualPage(page).command(beginning)));

it("a test runs each command of the start pages, the handbook and the runbooks", () => {
  const typed = [...localPages, ...Object.keys(transcripts)].flatMap((page) =>
    listCommands(page)
      .filter(({ prints }) => prints !== null)
      .map((command) => describeCommand(page, command)),
  );
  const known = new Set([...typed, ...taken, ...excused]);
  const pages = globSync("{start,handbook,runbooks}/*.md", { cwd: docsFolder });
  const shown = pages.flatMap((page) => listCommands(page).map((command) => describeCommand(page, command)));
  expect(shown.length).toBeGreaterThan(400);
  expect(
    shown.filter((command) => !known.has(command)),
    "take these from a ManualPage in a test, and run them",
  ).toEqual([]);
});

it("no command is excused that a test takes", () => {
  expect(excused.filter((command) => taken.includes(command))).toEqual([]);
});

it.each(Object.entries(transcripts))("%s is named by %s", (page, file) => {
  expect(readFileSync(join(root, "packages/cli/src", file), "utf8")).toContain(basename(page, ".md"));
});
