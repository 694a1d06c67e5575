import { expect, it } from "vitest";
import { FakeRoot } from "../../../host/hardware/testing/fake-root.ts";
import { moveSocket, needsSocketRestart } from "./ssh-socket.ts";

const old = ["[::]:22", "0.0.0.0:22"];
const both = [...old, "[::]:2222", "0.0.0.0:2222"];

/** Its socket listens at 22, and after a restart at `restarted`. */
function hostWith(state: string, hasGenerator: boolean, restarted = [22]) {
  const root = new FakeRoot();
  if (hasGenerator) root.put("", { "usr/lib/systemd/system-generators/sshd-socket-generator": "" });
  let ports = [22];
  const run = (words: readonly string[]) => {
    if (words.join(" ").includes("daemon-reload && systemctl restart ssh.socket")) ports = restarted;
    const stdout = [`ActiveState=${state}`, ...ports.map((port) => `Listen=[::]:${port} (Stream)`), ""].join("\n");
    return Promise.resolve({ code: 0, stdout, stderr: "" });
  };
  return { root: root.at(""), run };
}

it("a socket is left alone if it is off, or if the addresses stay", async () => {
  expect(await needsSocketRestart(hostWith("inactive", true), old, both)).toBe(false);
  expect(await needsSocketRestart(hostWith("active", true), old, old)).toBe(false);
});

it("Ubuntu's socket is restarted for a new port, and must then have it", async () => {
  const host = hostWith("active", true, [22, 2222]);
  expect(await needsSocketRestart(host, old, both)).toBe(true);
  await moveSocket(host, both);
  await expect(moveSocket(hostWith("active", true), both)).rejects.toThrow("not at the port 2222");
});

it("a socket that does not follow sshd's settings refuses a new port before anything changes", async () => {
  await expect(needsSocketRestart(hostWith("active", false), old, both)).rejects.toThrow("not at the port 2222");
});
