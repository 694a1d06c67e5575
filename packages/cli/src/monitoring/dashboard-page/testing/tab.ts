/** Somebody's browser tab on the dashboard, with a record of what it asked for and what went wrong in it. */
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import type axe from "axe-core";
import type { Browser, BrowserContextOptions, Locator, Page } from "playwright-core";

const images = join(import.meta.dirname, "../../../../../../docs/images");
const axeFile = createRequire(import.meta.url).resolve("axe-core/axe.min.js");

const keptFolder = process.env["AETHER_SCREENSHOTS"];
export const isKeepingScreenshots = keptFolder !== undefined;

let keptCount = 0;

/** After the last control the focus passes through the body. */
const unmarkedFocus = `((focused) =>
  focused === document.body || getComputedStyle(focused).outlineStyle !== "none" ? null : focused.outerHTML)(document.activeElement)`;

export class Tab {
  readonly page: Page;
  /** "GET http://…". */
  readonly requests: string[] = [];
  /** Uncaught errors, what the Content Security Policy refused, and alert boxes. */
  readonly faults: string[] = [];

  constructor(page: Page) {
    this.page = page;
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
    const [hasAxe, isDark] = await this.page.evaluate<boolean[]>(
      `["axe" in window, matchMedia("(prefers-color-scheme: dark)").matches]`,
    );
    if (!hasAxe) await this.page.evaluate(readFileSync(axeFile, "utf8"));
    const [own, other] = isDark ? (["dark", "light"] as const) : (["light", "dark"] as const);
    const found: string[] = [];
    for (const colorScheme of process.env["AETHER_TESTS"] === "short" ? [own] : [other, own]) {
      await this.page.emulateMedia({ colorScheme });
      const options = {
        resultTypes: ["violations"],
        preload: false,
        ...(colorScheme === other && { runOnly: ["color-contrast"] }),
      };
      const violations = await this.page.evaluate<axe.Result[]>(
        `axe.run(${JSON.stringify(options)}).then((all) => all.violations)`,
      );
      found.push(...violations.map(({ id, impact, nodes: [first] }) => `${colorScheme}: ${id} (${impact}) at ${first?.html}`));
    }
    return found;
  }

  /** The whole page at its size and at a phone's, for a person to check, if `AETHER_SCREENSHOTS` names a folder. */
  async keep(name: string): Promise<void> {
    if (keptFolder === undefined) return;
    const own = this.page.viewportSize()!;
    for (const size of own.width > 360 ? [{ width: 360, height: 740 }, own] : [own]) {
      await this.page.setViewportSize(size);
      await this.page.evaluate("scrollTo(0, 0)");
      const file = `${size.width} ${new URL(this.page.url()).hash.slice(0, 40)} ${name}`.replaceAll(/\W+/g, "-");
      await this.page.screenshot({ path: join(keptFolder, `${file}.png`), fullPage: true });
    }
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
