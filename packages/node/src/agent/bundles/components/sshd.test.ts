import { expect, it } from "vitest";
import { askSshd } from "./sshd.ts";

it("reads the settings of an sshd that prints capitals in its keywords", async () => {
  const run = () => Promise.resolve({ code: 0, stdout: "PermitRootLogin no\nAllowUsers Ann\n", stderr: "" });
  expect(await askSshd({ run, root: "/" }, "Ann")).toEqual(["permitrootlogin no", "allowusers Ann"]);
});
