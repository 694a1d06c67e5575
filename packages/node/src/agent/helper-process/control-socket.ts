import { rmSync } from "node:fs";
import { connect, createServer } from "node:net";

/** In a helper's run folder. A helper outlives upgrades, so these names must not change. */
export const tableFile = "table.json";
export const controlSocket = "control.sock";

/** A proxy that is silent for so long counts as hung. */
export const answerMs = 10_000;
const answerBytesMax = 64 * 1024 * 1024;

/** Sends a request to a Unix socket, and reads until the other side closes. HAProxy's master answers only after the half-close. */
export function exchange(path: string, request: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = connect(path).setEncoding("utf8");
    let answer = "";
    socket.setTimeout(answerMs, () => socket.destroy(new Error("the proxy does not answer")));
    socket.on("data", (text: string) => {
      if ((answer += text).length > answerBytesMax) socket.destroy(new Error("the proxy's answer is too long"));
    });
    socket.on("error", reject).on("close", () => resolve(answer));
    socket.end(`${request}\n`);
  });
}

/** A helper's side of `exchange`: each connection makes it apply its table again, and is answered with the faults. */
export function serveControlSocket(path: string, applyAgain: () => Promise<readonly string[]>): void {
  rmSync(path, { force: true });
  createServer({ allowHalfOpen: true }, (socket) => {
    socket.on("error", () => undefined).resume();
    void applyAgain().then((faults) => socket.end(JSON.stringify(faults)));
  }).listen(path);
}
