/** The built-in proxy's answer to a request that Node could not parse. Node's default answers have no text. */
import type { Limits } from "@aether/core/internal/delivery/ingress/limits";
import { limitAnswers } from "../own-paths.ts";
import type { OwnAnswer } from "./router.ts";

/** `rawPacket` has the bytes that the parser was given last, and it has failed at `bytesParsed`. */
type ParseError = NodeJS.ErrnoException & { readonly rawPacket?: Buffer; readonly bytesParsed?: number };

/** RFC 9112, 3. The parser also calls any other protocol an invalid method. */
const requestLine = /^([\w!#$%&'*+.^`|~-]{1,64}) \S+ HTTP\/1\.[01]\r\n/;

export function answerUnparsed({ code, rawPacket, bytesParsed = 0 }: ParseError, limits: Limits): OwnAnswer {
  const { largeRequest, lateRequest, badRequest } = limitAnswers(limits);
  if (code === "HPE_HEADER_OVERFLOW") return { status: 431, text: `${largeRequest}\n` };
  if (code === "ERR_HTTP_REQUEST_TIMEOUT") return { status: 408, text: `${lateRequest}\n` };
  const [, method] = requestLine.exec(rawPacket?.toString("latin1") ?? "") ?? [];
  if (code === "HPE_INVALID_METHOD" && method !== undefined)
    return { status: 501, text: `the built-in proxy does not know the method ${method}; an entrance with HAProxy passes it\n` };
  const isBeyondAscii = (rawPacket?.[bytesParsed] ?? 0) >= 0x80;
  if (code === "HPE_INVALID_URL" && isBeyondAscii)
    return { status: 400, text: "the URL has a character that is not ASCII; percent-encode it\n" };
  return { status: 400, text: `${badRequest}\n` };
}
