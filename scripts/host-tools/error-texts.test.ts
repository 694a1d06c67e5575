/**
 * The words of a program's error differ between implementations, releases and languages. So code decides by an exit code, or reads the state
 * after the failure: `tolerateIf`, `ifNotInstalled` and `unlessMissing`. The list has the programs that offer neither.
 */
import { expect, it } from "vitest";
import { readSources } from "./host-sources.ts";

const exceptions: Readonly<Record<string, string>> = {
  "cloud/src/hosts/logins.ts": "ssh's words choose the message and the remedy of a failed login, and nothing else",
  "node/src/agent/bundles/components/releases.ts":
    "helm ends with 1 for every failure, also for a release that is missing or busy",
  "node/src/agent/storage/backup/": "restic before 0.17 ends with 1 for every failure",
  "node/src/agent/workloads/runtime/container/cdi.ts": "the engines give a failure of CDI no status of its own",
  "node/src/agent/workloads/runtime/container/podman-containers.ts":
    "podman ends with 125 for every failure, and only the failed command names the folder of vfs that could be checked",
};

const errorText = String.raw`(?:errorText\(\w+\)|String\(error\)|error\.message|[\w.]*\bstderr|errors?|err|failure)`;
const matchesErrorText = new RegExp(
  String.raw`\btolerate\(|${errorText}\.(?:includes|match|startsWith|endsWith)\(|/i?\.(?:test|exec)\(${errorText}\)`,
);
/** The C library's texts for errno, which the coreutils word differently. No exception covers them. */
const matchesErrno = /(?:tolerate\(|case .* in ).*(?:No such file|File exists|Permission denied)/;

const sources = [...readSources("node/src/agent", "node/src/host", "node/src/fencing/devices/ipmi", "cloud/src/hosts")];
const matching = sources.filter(([, text]) => matchesErrorText.test(text)).map(([file]) => file);

it("no code decides by the words of another program's error, unless the program offers nothing else", () => {
  expect(matching.filter((file) => !Object.keys(exceptions).some((place) => file.startsWith(place)))).toEqual([]);
  expect(sources.filter(([, text]) => matchesErrno.test(text)).map(([file]) => file)).toEqual([]);
});

it("each exception is still needed", () => {
  expect(Object.keys(exceptions).filter((place) => !matching.some((file) => file.startsWith(place)))).toEqual([]);
});

it("no code runs sync on single files by itself, since the Rust one reports no error: syncPaths does that", () => {
  const files = sources.filter(([, text]) => text.includes('runTool("sync", ["--", ')).map(([file]) => file);
  expect(files).toEqual(["node/src/agent/workloads/runtime/host-files.ts"]);
});
