/** Stores one object in a repository on S3. It finds the bucket as restic's client does. */
import { hash } from "node:crypto";
import { exchange } from "@aether/cloud/internal/http/outbound";
import { sigV4Library } from "@aether/cloud/internal/aws/sigv4-library";
import type { ResticSetting } from "../restic.ts";

const withinMs = 60_000;
/** Any server tells the region of a bucket to a request that is signed for this one. */
const firstRegion = "us-east-1";

export async function putObject(
  { repository, secret, signal }: Pick<ResticSetting, "repository" | "secret" | "signal">,
  path: string,
  content: string,
): Promise<void> {
  const credentials = {
    accessKeyId: await secret(repository.accessKey ?? ""),
    secretAccessKey: await secret(repository.secretKey ?? ""),
  };
  async function send(method: string, url: URL, region: string, body = "") {
    const { protocol, hostname, host, pathname, searchParams } = url;
    const unsigned = { host, "x-amz-content-sha256": hash("sha256", body) };
    const request = { method, protocol, hostname, path: pathname, query: Object.fromEntries(searchParams), headers: unsigned };
    const { headers } = await sigV4Library(credentials, region, "s3").sign(request);
    // restic gets no proxy from the node's environment either.
    const answer = await exchange(url, { method, headers, body, withinMs, signal, env: {}, bytesMax: 2 ** 16 });
    return { status: answer.status, text: answer.body.toString() };
  }

  const url = new URL(`${repository.location.slice("s3:".length)}/${path}`);
  url.pathname = url.pathname.replaceAll(/\/+/g, "/");
  const askRegion = async () => (await send("GET", new URL(`/${url.pathname.split("/")[1]}/?location=`, url), firstRegion)).text;
  const region = repository.region ?? parseRegion(await askRegion());
  if (url.hostname === "s3.amazonaws.com") url.hostname = `s3.${region}.amazonaws.com`;
  const { status, text } = await send("PUT", url, region, content);
  const code = /<Code>(\w{1,64})</.exec(text)?.[1] ?? `status ${status}`;
  if (status !== 200) throw new Error(`the server refuses ${path} with ${code}; check \`region\` and what \`access_key\` may do`);
}

/** A server that refuses the signature's region names the right one. "EU" is the name that Amazon's oldest buckets in Ireland have. */
function parseRegion(answer: string): string {
  const region = /<(?:LocationConstraint|Region)\b[^>]*>([\w-]{1,64})</.exec(answer)?.[1] ?? firstRegion;
  return region === "EU" ? "eu-west-1" : region;
}
