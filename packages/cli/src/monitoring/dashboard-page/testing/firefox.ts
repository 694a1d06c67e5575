/** Debian's Firefox. It lacks Playwright's patches, so it is driven by WebDriver BiDi. */
import { readdirSync, readFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { firefox, type Browser, type FileChooser } from "playwright-core";
import { findProgram } from "../../../delivery/deploy/testing/browser.ts";

export const firefoxPath = findProgram("firefox-esr");

/** It still knows the names below `localhost`. */
const offline = { "network.dns.disabled": true, "network.proxy.type": 0 };

interface Session {
  send(method: string, parameters: object): Promise<unknown>;
}
interface Internals {
  readonly _connection: { toImpl(browser: unknown): { readonly _browserSession: Session } };
}

export async function openFirefox(): Promise<Browser> {
  const signals = { handleSIGINT: false, handleSIGTERM: false };
  const browser = await firefox.launch({
    channel: "moz-firefox",
    executablePath: firefoxPath!,
    firefoxUserPrefs: offline,
    ...signals,
  });
  // Playwright sets the colour scheme of each new profile by a command that Firefox 153 lacks, and has no option to leave that out.
  const session = (browser as unknown as Internals)._connection.toImpl(browser)._browserSession;
  const send = session.send.bind(session);
  session.send = async (method, parameters) => (method === "emulation.setMediaFeaturesOverride" ? {} : send(method, parameters));
  return browser;
}

/** BiDi can give a chooser only files. So the page gets what Firefox makes of a folder: each file, with its path. */
export async function giveFolder(chooser: FileChooser, folder: string): Promise<void> {
  const files = readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => join(parentPath, name))
    .map((path) => [relative(dirname(folder), path), [...readFileSync(path)]]);
  await chooser.page().evaluate(`{
    const [input, { items, files }] = [document.querySelector("input[webkitdirectory]"), new DataTransfer()];
    for (const [value, bytes] of ${JSON.stringify(files)})
      items.add(Object.defineProperty(new File([new Uint8Array(bytes)], value.split("/").at(-1)), "webkitRelativePath", { value }));
    input.files = files;
    input.dispatchEvent(new Event("change"));
  }`);
}
