/** Opens a view of the dashboard in a new tab of a browser that has the page's files already, and counts what it asks the API for. */
import type { Tab } from "@aether/cli/internal/monitoring/dashboard-page/testing/tab";

/** Resolves when nothing of the view is loading any more, with its requests and bytes as a text. */
export async function openView(first: Tab, name: string): Promise<string> {
  const context = first.page.context();
  const page = await context.newPage();
  const session = await context.newCDPSession(page);
  const requests = new Set<string>();
  let bytes = 0;
  session.on("Network.requestWillBeSent", ({ requestId, request }) => {
    if (new URL(request.url).pathname.startsWith("/v1/")) requests.add(requestId);
  });
  session.on("Network.dataReceived", ({ requestId, dataLength }) => {
    if (requests.has(requestId)) bytes += dataLength;
  });
  try {
    await session.send("Network.enable");
    await page.goto(new URL(`#/${name}`, first.page.url()).href);
    await page.locator("main:has(h1):not(:has(.loading))").waitFor({ timeout: 60_000 });
    return `${requests.size} requests, ${Math.round(bytes / 1024)} KiB`;
  } finally {
    await page.close();
  }
}

/** The baseline of a view: a new tab with one small file of the same member. */
export async function openSmallFile(first: Tab): Promise<void> {
  await using page = await first.page.context().newPage();
  await page.goto(new URL("/icon.svg", first.page.url()).href);
}
