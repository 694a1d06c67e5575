import { expect, it } from "vitest";
import { toOneLine } from "./one-line-page.ts";

it("keeps the line ends that matter: those of scripts and of preformatted text", () => {
  const page = "<h1\r\n\tid=a>Sorry</h1>\n<PRE>a\n\tb</PRE>\n<script>// soon\nreload()</script>\n";
  expect(toOneLine(page)).toBe("<h1  id=a>Sorry</h1> <PRE>a&#10;&#9;b</PRE> <script>// soon\u2028reload()</script> ");
});

it("never outgrows HAProxy's buffer", () => {
  expect(toOneLine(`<pre>${"\n".repeat(12_000)}`)).toHaveLength(12_005);
});
