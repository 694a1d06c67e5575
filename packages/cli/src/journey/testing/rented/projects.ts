/** The Compose projects of the suite `rented-compose`, as a visitor sees them. */
import { expect } from "vitest";

/** Runs curl with these arguments on the visitor's computer. It rejects at a status of 400 or more. */
export type Curl = (...words: readonly string[]) => Promise<string>;

export interface Project {
  /** Also its folder in fixtures/applications. */
  readonly name: string;
  readonly services: readonly string[];
  /** Those to which neither `.env`'s SITE_NAME nor the configuration file matters. */
  readonly bystanders: readonly string[];
  /** The service that publishes the site's port. Without one, the site is a route of the entrance. */
  readonly publisher?: string;
  /** It has the word "original" once, as `.env` has. */
  readonly configurationFile: string;
  readonly volumeCount: number;
  /** What the site's owner does after its first start. */
  readonly setUp?: (curl: Curl, address: string) => Promise<void>;
  readonly write: (curl: Curl, address: string, word: string) => Promise<unknown>;
  /** The words, of those that may have been written, that each of its stores holds. */
  readonly read: (curl: Curl, address: string, candidates: readonly string[]) => Promise<Record<string, readonly string[]>>;
  /** The words that the site has from `.env` and from its configuration file. */
  readonly readSettings: (curl: Curl, address: string) => Promise<{ variable: string; configuration: string }>;
}

const capture = (text: string, pattern: RegExp): string => pattern.exec(text)?.[1] ?? text;
const wordsOf = (text: string): readonly string[] => text.split(/\s+/).filter((word) => word !== "");

const ownerPassword = "only-for-tests";

const wordpress: Project = {
  name: "wordpress",
  services: ["wordpress/wordpress", "wordpress/db"],
  bystanders: ["wordpress/db"],
  publisher: "wordpress",
  configurationFile: "custom.ini",
  volumeCount: 3,
  async setUp(curl, address) {
    const form = `weblog_title=Blog&user_name=owner&admin_email=owner@example.com&admin_password=${ownerPassword}&admin_password2=${ownerPassword}`;
    expect(await curl("--max-time", "90", "--data", form, `http://${address}:8080/wp-admin/install.php?step=2`)).toContain(
      "Success!",
    );
  },
  // An upload is a row in MariaDB, and a file in WordPress's volume.
  async write(curl, address, word) {
    const member = (name: string, value: string) => `<member><name>${name}</name><value>${value}</value></member>`;
    const file = `<struct>${member("name", `${word}.txt`)}${member("type", "text/plain")}${member("bits", word)}</struct>`;
    const values = ["1", "owner", ownerPassword, file].map((value) => `<param><value>${value}</value></param>`).join("");
    const call = `<methodCall><methodName>wp.uploadFile</methodName><params>${values}</params></methodCall>`;
    expect(await curl("--data", call, `http://${address}:8080/xmlrpc.php`)).toContain("attachment_id");
  },
  async read(curl, address, candidates) {
    const site = `http://${address}:8080`;
    const media = JSON.parse(await curl(`${site}/?rest_route=/wp/v2/media&orderby=id&order=asc`)) as { source_url: string }[];
    const paths = media.map(({ source_url }) => new URL(source_url).pathname);
    const folder = paths[0]?.replace(/\/[^/]*$/, "") ?? "";
    const files = await Promise.all(candidates.map((word) => curl(`${site}${folder}/${word}.txt`).catch(() => "")));
    return { database: paths.map((path) => capture(path, /(\w+)\.txt$/)), files: wordsOf(files.join(" ")) };
  },
  async readSettings(curl, address) {
    const { home } = JSON.parse(await curl(`http://${address}:8080/?rest_route=/&_fields=home`)) as { home: string };
    const headers = await curl("--head", `http://${address}:8080/wp-includes/version.php`);
    return { variable: capture(home, /\/\/(\w+)/), configuration: capture(headers, /text\/x-(\w+)/) };
  },
};

const gallery: Project = {
  name: "gallery",
  services: ["gallery/web", "gallery/worker", "gallery/db", "gallery/redis"],
  bystanders: ["gallery/db", "gallery/redis"],
  configurationFile: "settings.conf",
  volumeCount: 3,
  write: (curl, address, word) => curl("--data", word, `http://${address}/cgi-bin/pictures?${word}`),
  async read(curl, address) {
    const text = await curl(`http://${address}/cgi-bin/pictures`);
    const line = (store: string) => wordsOf(capture(text, new RegExp(`^${store}:(.*)$`, "m")));
    return { database: line("database"), thumbnails: line("thumbnails"), redis: line("redis") };
  },
  async readSettings(curl, address) {
    const text = await curl(`http://${address}/cgi-bin/about`);
    return { variable: capture(text, /^(\w+)/), configuration: capture(text, /theme = (\w+)/) };
  },
};

/** Its certificate signs itself. */
const overTls = ["--insecure", "--location", "--post301"];

const wiki: Project = {
  name: "wiki",
  services: ["wiki/proxy", "wiki/app", "wiki/status"],
  bystanders: ["wiki/app", "wiki/status"],
  publisher: "proxy",
  configurationFile: "nginx/conf.d/wiki.conf",
  volumeCount: 2,
  write: (curl, address, word) => curl(...overTls, "--data", `page=${word}`, `http://${address}/`),
  read: async (curl, address) => ({ pages: wordsOf(await curl(...overTls, `http://${address}/`)) }),
  async readSettings(curl, address) {
    const headers = await curl(...overTls, "--head", `http://${address}/status/`);
    return { variable: capture(headers, /X-Site: (\w+)/), configuration: capture(headers, /X-Theme: (\w+)/) };
  },
};

export const projects = { wordpress, gallery, wiki };
