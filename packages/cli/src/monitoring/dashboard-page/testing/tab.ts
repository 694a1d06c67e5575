/** Somebody's browser tab on the dashboard, with a record of what it asked for and what went wrong in it. */
import { readFileSync, statSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import type axe from "axe-core";
import type { Browser, BrowserContextOptions, Locator, Page } from "playwright-core";
import { giveFolder } from "./firefox.ts";

const images = join(import.meta.dirname, "../../../../../../docs/images");
const axeFile = createRequire(import.meta.url).resolve("axe-core/axe.min.js");

const keptFolder = process.env["AETHER_SCREENSHOTS"];
export const isKeepingScreenshots = keptFolder !== undefined;

let keptCount = 0;

/** After the last control the focus passes through the body. */
const unmarkedFocus = `((focused) =>
  focused === document.body || getComputedStyle(focused).outlineStyle !== "none" ? null : focused.outerHTML)(document.activeElement)`;

const clippedButtons = `[...document.querySelectorAll("main button")].filter((button) =>
  button.getBoundingClientRect().right > button.closest("dialog, .card, main").getBoundingClientRect().right).map((button) => button.innerText)`;

export class Tab {
  readonly page: Page;
  /** "GET http://…". */
  readonly requests: string[] = [];
  /** Uncaught errors, what the Content Security Policy refused, and alert boxes. */
  readonly faults: string[] = [];
  readonly #isFirefox: boolean;

  constructor(page: Page) {
    this.page = page;
    this.#isFirefox = page.context().browser()?.browserType().name() === "firefox";
    page.setDefaultTimeout(60_000);
    page.on("request", (request) => this.requests.push(`${request.method()} ${request.url()}`));
    page.on("pageerror", (error) => this.faults.push(String(error.stack)));
    page.on(
      "console",
      (message) => /Content Security Policy|Trusted ?(Type|HTML)/i.test(message.text()) && this.faults.push(message.text()),
    );
    page.on("dialog", (dialog) => void dialog.dismiss().then(() => this.faults.push(`a script ran: ${dialog.message()}`)));
  }

  /** In a browser profile of its own. */
  static async open(browser: Browser, url: string, options: BrowserContextOptions = {}): Promise<Tab> {
    const context = await browser.newContext({ viewport: { width: 1_280, height: 800 }, ...options });
    const tab = new Tab(await context.newPage());
    await tab.page.goto(url);
    return tab;
  }

  /** A second tab of the same profile. */
  async another(hash: string): Promise<Tab> {
    const tab = new Tab(await this.page.context().newPage());
    await tab.page.evaluate(`void setTimeout(() => location.assign(${JSON.stringify(new URL(hash, this.page.url()))}))`);
    return tab;
  }

  button = (name: string): Locator => this.page.getByRole("button", { name, exact: true });
  link = (name: string): Locator => this.page.getByRole("link", { name, exact: true }).first();
  region = (name: string | RegExp): Locator => this.page.getByRole("region", { name });

  /** Waits until the text is there, and says what is there instead. */
  async sees(text: string | RegExp, where: Locator = this.page.locator("body")): Promise<void> {
    await where
      .filter({ hasText: text })
      .first()
      .waitFor()
      .catch(async () => {
        throw new Error(`${this.page.url()} does not show ${String(text)}, but:\n${await this.page.locator("body").innerText()}`);
      });
  }

  /** Presses a button of the dialog, and waits until that has closed. */
  async confirm(label: string): Promise<void> {
    const dialog = this.page.getByRole("dialog");
    await dialog.getByRole("button", { name: label, exact: true }).click();
    await dialog.waitFor({ state: "detached" }).catch(async () => {
      throw new Error(`after ${label}, the dialog still shows:\n${await dialog.innerText()}`);
    });
  }

  /** Gives a file or a folder to the chooser that this button opens. */
  async choose(button: string, path: string): Promise<void> {
    const [chooser] = await Promise.all([this.page.waitForEvent("filechooser"), this.button(button).click()]);
    await (this.#isFirefox && statSync(path).isDirectory() ? giveFolder(chooser, path) : chooser.setFiles(path));
  }

  /** To an address within the page, until nothing loads there any more. */
  async goTo(hash: string): Promise<void> {
    await this.page.evaluate(`location.hash = ${JSON.stringify(hash)}; new Promise((drawn) => setTimeout(drawn, 50))`);
    await this.page.locator("h1").waitFor();
    await this.page.locator(".loading").first().waitFor({ state: "detached" });
  }

  /** Types into the search, until all views have answered and the first result is the one that is meant. */
  async find(words: string, first: RegExp): Promise<void> {
    await this.page.keyboard.press("Control+k");
    await this.page.getByRole("combobox", { name: "Search for" }).fill(words);
    await this.sees(/\d results?\./, this.page.getByRole("dialog"));
    await this.sees(first, this.page.getByRole("option", { selected: true }));
  }

  /** Presses Tab until the control has the focus. Every stop on the way must show that it has it. */
  async tabTo(control: Locator): Promise<void> {
    await control.waitFor();
    for (let presses = 0; presses < 100; presses++) {
      await this.page.keyboard.press("Tab");
      const unmarked = await this.page.evaluate<string | null>(unmarkedFocus);
      if (unmarked !== null) throw new Error(`the focus cannot be seen at ${unmarked}`);
      if ((await control.and(this.page.locator(":focus")).count()) > 0) return;
    }
    throw new Error(`Tab does not lead to ${String(control)}`);
  }

  /** What axe-core finds, of any impact: all its rules in the tab's colours and, unless tests are short, contrast in the others too. */
  async barriers(): Promise<readonly string[]> {
    await this.keep(String(++keptCount));
    if (!(await this.page.evaluate(`"axe" in window`))) await this.page.evaluate(readFileSync(axeFile, "utf8"));
    const schemes = await this.#schemes();
    const own = schemes.at(-1)!;
    const found: string[] = [];
    for (const colorScheme of process.env["AETHER_TESTS"] === "short" ? [own] : schemes) {
      if (!this.#isFirefox) await this.page.emulateMedia({ colorScheme });
      const options = {
        resultTypes: ["violations"],
        preload: false,
        ...(colorScheme !== own && { runOnly: ["color-contrast"] }),
      };
      const violations = await this.page.evaluate<axe.Result[]>(
        `axe.run(${JSON.stringify(options)}).then((all) => all.violations)`,
      );
      found.push(...violations.map(({ id, impact, nodes: [first] }) => `${colorScheme}: ${id} (${impact}) at ${first?.html}`));
    }
    return found;
  }

  /** The buttons that a person would have to scroll sideways for. */
  clippedButtons = (): Promise<readonly string[]> => this.page.evaluate(clippedButtons);

  /** The whole page at its size and at a phone's, light and dark, for a person to check, if `AETHER_SCREENSHOTS` names a folder. */
  async keep(name: string): Promise<void> {
    // In Firefox a screenshot injects a style, which the page's policy refuses.
    if (keptFolder === undefined || this.#isFirefox) return;
    const own = this.page.viewportSize()!;
    const schemes = await this.#schemes();
    for (const size of own.width > 360 ? [{ width: 360, height: 740 }, own] : [own]) {
      await this.page.setViewportSize(size);
      await this.page.evaluate("scrollTo(0, 0)");
      const file = `${size.width} ${new URL(this.page.url()).hash.slice(0, 40)} ${name}`.replaceAll(/\W+/g, "-");
      for (const colorScheme of schemes) {
        await this.page.emulateMedia({ colorScheme });
        await this.page.screenshot({ path: join(keptFolder, `${colorScheme}-${file}.png`), fullPage: true });
      }
    }
  }

  /** The tab's own comes last. Firefox cannot be switched. */
  async #schemes(): Promise<readonly ("light" | "dark")[]> {
    if (this.#isFirefox) return ["light"];
    const isDark = await this.page.evaluate(`matchMedia("(prefers-color-scheme: dark)").matches`);
    return isDark ? ["light", "dark"] : ["dark", "light"];
  }

  /** Only for `npm run screenshots`. */
  async picture(name: string, height: number): Promise<void> {
    if (process.env["AETHER_WRITE_DOCS"] === undefined) return;
    const { width } = this.page.viewportSize()!;
    await this.page.evaluate(`document.querySelector(".notice > button")?.click()`);
    await this.page.mouse.move(0, 0);
    await this.page.screenshot({
      path: join(images, `dashboard-${name}.png`),
      fullPage: true,
      clip: { x: 0, y: 0, width, height },
    });
  }
}
