/** `aether site export`, `add` and `import`: summaries that travel as files. */
import { hash } from "node:crypto";
import { existsSync } from "node:fs";
import { dirname } from "node:path";
import * as Schema from "effect/Schema";
import { parseJson } from "@aether/core/internal/kernel/json";
import { Envelope, envelopeBytesMax, readStatement } from "@aether/core/internal/sites/fleet/statement";
import { writeDurably } from "@aether/system/internal/durable-file";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import { withConnection, type Connection } from "../../base/context/connection.ts";
import { isOutage } from "../../base/context/https-api.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { exit, Failure, refused, usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { readTextFile } from "../../base/terminal/text-file.ts";

export const exportSummary: Run = async (call, shell) => {
  const use = async ({ api, context: { cluster } }: Connection): Promise<void> => {
    const envelope = await clientOf(api).siteHub.export();
    const text = `${JSON.stringify(envelope)}\n`;
    const file = call.text("file") ?? `${cluster.name}-summary.json`;
    if (file === "-") return shell.out(text);
    if (!existsSync(dirname(file))) throw usage(`there is no folder ${dirname(file)}`, "if it is a stick, mount it");
    const { key } = openSummary(envelope);
    await writeDurably(file, text, 0o644);
    printResult(
      call,
      shell,
      { site: cluster.name, file, key },
      `wrote ${file}, with key ${key}; the hub takes it with site add at first, then with site import`,
    );
  };
  await withConnection(call, shell, use);
  return exit.done;
};

export const add: Run = (call, shell) =>
  takeFiles(call, shell, "added", (api, site, envelope) =>
    clientOf(api).sites.add(site, once({ body: { envelope, replace: call.switched("replace") } })),
  );

export const importSummaries: Run = (call, shell) =>
  takeFiles(call, shell, "imported", (api, site, envelope) => clientOf(api).sites.import(site, once({ body: { envelope } })));

type Send = (api: Api, site: string, envelope: Envelope) => Promise<{ readonly changed: boolean }>;

/** One bad file on a stick does not keep the others out. */
async function takeFiles(call: Invocation, shell: Shell, verb: string, send: Send): Promise<number> {
  const use = async ({ api, context }: Connection): Promise<number> => {
    const files: { file: string; site: string | null; key: string | null; changed: boolean; error: string | null }[] = [];
    const failures: Failure[] = [];
    for (const file of call.texts("file")) {
      try {
        const { site, key, envelope } = await readEnvelope(file);
        files.push({ file, site, key, changed: (await send(api, site, envelope)).changed, error: null });
      } catch (error) {
        if (isOutage(error) || !(error instanceof Failure)) throw error;
        failures.push(error);
        files.push({ file, site: null, key: null, changed: false, error: error.message });
      }
    }
    const lines = files.map(({ file, site, key, changed, error }) => {
      const taken = `${context.cluster.name} has ${verb} ${site}, whose key is ${key}`;
      return printable(`${file}: ${error ?? (changed ? taken : `the hub has this or a newer summary of ${site}`)}`);
    });
    const [first] = failures;
    if (first === undefined || files.length > 1 || call.output === "json") printResult(call, shell, { files }, lines.join("\n"));
    if (first === undefined) return exit.done;
    const message = files.length > 1 ? `${failures.length} of ${files.length} files were refused` : printable(first.message);
    throw new Failure(first.code, message, first.hint, first.reason);
  };
  return withConnection(call, shell, use);
}

async function readEnvelope(file: string) {
  const hint = "at the site: aether site export";
  const envelope = parseJson(await readTextFile(file, { what: "the summary", hint, bytesMax: envelopeBytesMax }));
  if (!Schema.is(Envelope)(envelope)) throw usage(`${file} is no site's summary`, hint);
  return { ...openSummary(envelope), envelope };
}

/** `key`: the pin of the site's CA, which two people can compare. */
function openSummary(envelope: Envelope): { readonly site: string; readonly key: string } {
  const statement = readStatement(envelope);
  if ("rejected" in statement) throw refused(statement);
  return { site: statement.site, key: hash("sha256", Buffer.from(statement.keys[0] ?? "", "base64")).slice(0, 32) };
}
