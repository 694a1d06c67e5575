/**
 * How AWS services are spoken to: forms answered in XML (EC2's own dialect and the Query dialect of older services, which differ in
 * their lists and in the element around an answer), and JSON. Names are the vendor's, checked against its service models.
 */
import type { Redacted } from "effect/Redacted";
import { CloudFailure } from "../contract/failure.ts";
import type { Labels } from "../contract/provider.ts";
import type { ApiCall, ApiClient, Reading } from "../http/api-client.ts";
import type { HttpResponse } from "../http/transport.ts";
import { parseAnswer, type XmlNode } from "./xml.ts";

export type Params = readonly (readonly [string, string])[];

export interface CallTraits {
  /** True unless said: most calls bring about a state. */
  readonly idempotent?: boolean;
  readonly isSentOnce?: boolean;
  /** The answer is not read. Some actions of IAM have no element for a result. */
  readonly ignoresResult?: boolean;
  readonly confidential?: readonly Redacted[];
  /** Shown the answer before it is read: its header tells what its body does not. */
  readonly observe?: (response: HttpResponse) => void;
}

/** One action; the answer's root element, or in the Query dialect the element with its result. */
export type FormCaller = (
  action: string,
  subject: string,
  params: Params,
  signal: AbortSignal,
  traits?: CallTraits,
) => Promise<XmlNode>;

export function formCaller(client: ApiClient, dialect: "ec2" | "query", version: string): FormCaller {
  return (action, subject, params, signal, traits = {}) =>
    client.call(
      {
        op: `${action} ${subject}`.trim(),
        method: "POST",
        path: "/",
        headers: { accept: "text/xml" },
        body: { type: "application/x-www-form-urlencoded; charset=utf-8", bytes: encodeForm(action, version, params) },
        idempotent: traits.idempotent ?? true,
        isSentOnce: traits.isSentOnce ?? false,
        ...(traits.confidential === undefined ? {} : { confidential: traits.confidential }),
        read: (response, reading) => {
          traits.observe?.(response);
          const root = parseRoot(`${action}Response`, response, reading);
          if (dialect === "ec2" || traits.ignoresResult === true) return root;
          const result = root.child(`${action}Result`);
          if (result === null) throw reading.misshapen(`the answer holds no ${action}Result`);
          return result;
        },
      },
      signal,
    );
}

/** RFC 3986 percent-encoding, space as %20: the exact bytes that are signed. */
function encodeForm(action: string, version: string, params: Params): Uint8Array {
  const encode = (text: string): string =>
    encodeURIComponent(text).replaceAll(/[!'()*]/g, (sign) => `%${sign.charCodeAt(0).toString(16).toUpperCase()}`);
  const all: Params = [["Action", action], ["Version", version], ...params];
  return Buffer.from(all.map(([key, value]) => `${encode(key)}=${encode(value)}`).join("&"));
}

function parseRoot(name: string, response: HttpResponse, reading: Reading): XmlNode {
  const root = parseAnswer(response.body);
  if (root === null) throw reading.cut(`the answer is no XML (${response.body.length} bytes)`);
  if (root.name !== name) throw reading.misshapen(`the answer is a ${root.name}, not a ${name}`);
  return root;
}

/** `Name.member.1`, `Name.member.2`: a list of the Query dialect. */
export const memberParams = (name: string, values: readonly string[]): Params =>
  values.map((value, at) => [`${name}.member.${at + 1}`, value] as const);

export const tagMemberParams = (labels: Labels): Params =>
  Object.entries(labels).flatMap(([key, value], index): Params => [
    [`Tags.member.${index + 1}.Key`, key],
    [`Tags.member.${index + 1}.Value`, value],
  ]);

/** AWS sends an empty list as an empty element. So a list that is missing says nothing, and must not pass for an empty one. */
export function neededList(parent: XmlNode, name: string): readonly XmlNode[] {
  neededChild(parent, name);
  return [...parent.items(name), ...parent.members(name)];
}

export function neededChild(parent: XmlNode, name: string): XmlNode {
  const child = parent.child(name);
  if (child === null) throw protocol(`read ${parent.name}`, `the answer lacks the field ${name}`);
  return child;
}

export const neededText = (parent: XmlNode, name: string): string => neededChild(parent, name).text;

/** In either dialect. An object without tags has no list of them. */
export const parseTags = (owner: XmlNode): Labels =>
  Object.fromEntries([
    ...owner.items("tagSet").map((tag) => parseTag(tag, "key", "value")),
    ...owner.members("Tags").map((tag) => parseTag(tag, "Key", "Value")),
  ]);

/** Other people's tags may have no value. */
function parseTag(tag: XmlNode, keyField: string, valueField: string): readonly [string, string] {
  const key = neededText(tag, keyField);
  return [key, key.startsWith("aether-") ? neededText(tag, valueField) : tag.childText(valueField)];
}

const pagesMax = 200;

/** All pages of a list of the Query dialect. */
export async function readAll(
  call: FormCaller,
  action: string,
  params: Params,
  list: string,
  signal: AbortSignal,
): Promise<readonly XmlNode[]> {
  const found: XmlNode[] = [];
  let marker = "";
  for (let pages = 0; pages < pagesMax; pages++) {
    const answer = await call(action, params[0]?.[1] ?? "", marker === "" ? params : [...params, ["Marker", marker]], signal);
    found.push(...neededList(answer, list));
    // Load balancing has the first name for it, and IAM the second.
    marker = answer.childText("NextMarker") || answer.childText("Marker");
    if (marker === "") return found;
  }
  throw protocol(action, `more than ${pagesMax} pages`);
}

/** An action of a JSON service; what reads its answer is a `jsonReader`, or `ignoreBody`. */
export type JsonCaller = <A>(
  action: string,
  subject: string,
  body: Readonly<Record<string, unknown>>,
  read: ApiCall<A>["read"],
  signal: AbortSignal,
  traits?: CallTraits,
) => Promise<A>;

/** AWS JSON 1.1: the action stands in a header, "secretsmanager.GetSecretValue". */
export function jsonCaller(client: ApiClient, targetPrefix: string): JsonCaller {
  return (action, subject, body, read, signal, traits = {}) =>
    client.call(
      {
        op: `${action} ${subject}`.trim(),
        method: "POST",
        path: "/",
        headers: { "x-amz-target": `${targetPrefix}.${action}` },
        body: { type: "application/x-amz-json-1.1", bytes: Buffer.from(JSON.stringify(body)) },
        idempotent: traits.idempotent ?? true,
        ...(traits.confidential === undefined ? {} : { confidential: traits.confidential }),
        read,
      },
      signal,
    );
}

/** The failure for an answer that is well-formed, but whose content makes no sense. */
export const protocol = (op: string, message: string): CloudFailure =>
  new CloudFailure({ _tag: "Protocol", provider: "aws", op, message });
