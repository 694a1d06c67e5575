import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer, type IncomingHttpHeaders, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { digestOf } from "@aether/core/internal/identity/signature/subject";
import { expect, it, onTestFinished } from "vitest";
import type { Download } from "../gather/gatherer.ts";
import { download } from "./download.ts";
import { Workshop } from "./testing/workshop.ts";

const content = randomBytes(9 << 20);
const digest = digestOf(content);

async function serve(listener: RequestListener) {
  const asked: IncomingHttpHeaders[] = [];
  const server = createServer((request, response) => {
    asked.push(request.headers);
    listener(request, response);
  }).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  return { asked, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/file` };
}

/** Its first answer breaks off in the middle. Later ones are of `later`, and honour a range if that is the same file. */
function breaking(later = content): RequestListener {
  let isFirst = true;
  return ({ headers }, response) => {
    const start = later === content ? Number(/\d+/.exec(headers.range ?? "")?.[0] ?? 0) : 0;
    const range = start > 0 && { "content-range": `bytes ${start}-${later.length - 1}/${later.length}` };
    response.writeHead(range ? 206 : 200, { etag: '"1"', "content-length": later.length - start, ...range });
    if (isFirst) response.write(content.subarray(0, 6 << 20), () => response.socket?.end());
    else response.end(later.subarray(start));
    isFirst = false;
  };
}

function downloader() {
  const cache = new Workshop().path("cache");
  const said: string[] = [];
  return { said, get: (request: Download) => download(request, { cache, env: {}, report: (text) => void said.push(text) }) };
}

it("a download that breaks off asks for the rest, and shows its progress", async () => {
  const { url, asked } = await serve(breaking());
  const { get, said } = downloader();
  expect((await get({ url: `${url}?secret` })).digest).toBe(digest);
  expect(asked).toMatchObject([{}, { range: expect.stringMatching(/^bytes=[1-9]/) as string, "if-range": '"1"' }]);
  expect(said.at(-1)).toMatch(/^downloading http:\S+\/file: 8(\.\d)? MiB of 9 MiB$/);
});

it("it starts again when the file has changed meanwhile", async () => {
  const later = randomBytes(content.length);
  expect((await downloader().get(await serve(breaking(later)))).digest).toBe(digestOf(later));
});

it("a part that nobody asked for is not taken for the file", async () => {
  const server = await serve((_, response) => {
    if (server.asked.length > 1) response.end(content);
    else response.writeHead(206, { "content-range": `bytes 0-9/${content.length}` }).end(content.subarray(0, 10));
  });
  expect((await downloader().get({ url: server.url })).digest).toBe(digest);
});

it("a part that ends before the file does is not taken for the rest", async () => {
  const breaksOff = breaking();
  const { url } = await serve((request, response) => {
    if (request.headers.range === undefined) return breaksOff(request, response);
    const start = Number(/\d+/.exec(request.headers.range)?.[0]);
    response.writeHead(206, { "content-range": `bytes ${start}-${start + 9}/${content.length}` });
    response.end(content.subarray(start, start + 10));
  });
  expect((await downloader().get({ url })).digest).toBe(digest);
});

it("the cache answers for a digest, unless its copy is damaged", async () => {
  const { url, asked } = await serve((_, response) => response.end(content));
  const { get } = downloader();
  const { path } = await get({ url, digest });
  await get({ url, digest, headers: () => Promise.reject(new Error("no login is needed")) });
  expect(asked).toHaveLength(1);
  writeFileSync(path, "damaged");
  expect(digestOf(readFileSync((await get({ url, digest })).path))).toBe(digest);
  await expect(get({ url, digest: digestOf("other") })).rejects.toThrow(`has the digest ${digest}`);
});

it("a login does not follow a redirect to another server, and a refusal is not repeated", async () => {
  const store = await serve((_, response) => response.writeHead(404).end());
  const registry = await serve((_, response) => response.writeHead(307, { location: store.url }).end());
  await expect(downloader().get({ url: registry.url, headers: { authorization: "x" } })).rejects.toThrow("answers 404");
  expect([...registry.asked, ...store.asked].map(({ authorization }) => authorization)).toEqual(["x", undefined]);
});
