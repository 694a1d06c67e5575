import { expect, it } from "vitest";
import { describeConsoleEnd } from "./drill-console.ts";

const plain = { template: { vm: { tpmKey: "${secrets:tpm}" } }, backup: { password: "${secrets:backup}" } };

it("a failed drill shows the last lines of its console as plain text, without the passwords in URLs", () => {
  const text = "one\r\ntwo\r\n\u001b[31mFAILED\u001b[0m\r\nno postgres://app:hunter2@db/shop\r\n\r\n";
  expect(describeConsoleEnd(text, [plain, plain])).toBe("; its console ends with: two FAILED no postgres://app:***@db/shop");
});

it.for([{ template: { environment: { KEY: "${secrets:key}" } } }, { template: { vm: { userData: "${secrets:key}" } } }, null])(
  "a failed drill shows no console if the backup may be of a machine with secrets: %j",
  (earlier) => {
    expect(describeConsoleEnd("KEY=hunter2", [plain, earlier])).toBe(
      "; its console is not shown, because the machine has secrets",
    );
  },
);
