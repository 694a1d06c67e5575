/** What the command line and the dashboard add to a success that no visitor has confirmed. */
import { someOf } from "../../kernel/text/some-of.ts";
import { pageText, type FrontPage } from "../routing/front-page.ts";
import type { Serving } from "./serving.ts";

const shownPagesMax = 2;

export function listCaveats({ askedPages = [], untriedPaths = [] }: Serving): readonly string[] {
  const untried = untriedPaths.map(
    ({ name, path }) => `${path} of ${name} has failed, and no request has succeeded since; to be sure, repeat that one`,
  );
  return [...(askedPages.length === 0 ? [] : [describeAskedPages(askedPages)]), ...untried.slice(0, shownPagesMax)];
}

/** A front page may be static, and answer while every other request fails. */
function describeAskedPages(pages: readonly FrontPage[]): string {
  const answers = pages.map((page) => `${pageText(page)} (status ${page.status})`);
  const asked = `too few visitors came just now, so Aether only sent a GET request to ${someOf(answers, shownPagesMax)}`;
  const looksFailed = pages.some(({ status }) => status !== null && status >= 400);
  return looksFailed ? `${asked}; that counts as serving, because the program has answered, and not with a server error` : asked;
}
