/** noVNC on the screen of a virtual machine. It is loaded when a screen is opened. */
import RFB from "@novnc/novnc";
import type { Connect } from "./live.tsx";

export interface ScreenControls {
  readonly sendCtrlAltDel: () => void;
}

export const connect: Connect<ScreenControls> = (box, { name, placement }, open) => {
  // What noVNC uses of a websocket. It sets the handlers, and reuses the buffer that it sends.
  const channel = {
    binaryType: "arraybuffer",
    protocol: "",
    readyState: WebSocket.OPEN as number,
    onopen: null,
    onerror: null,
    onclose: null as ((event: object) => void) | null,
    onmessage: null as ((event: object) => void) | null,
    send: (bytes: Uint8Array): void => void stream.write(bytes.slice()),
    close: (): void => stream.close(),
  };
  const stream = open({ t: "console", placement }, (bytes) => channel.onmessage?.({ data: bytes.slice().buffer }));
  const viewer = new RFB(box, channel);
  viewer.scaleViewport = true;
  viewer.background = "none";
  Object.assign(box.querySelector("canvas")!, { tabIndex: 0, role: "application", ariaLabel: `Screen of ${name}` });
  const end = (): void => {
    if (channel.readyState === WebSocket.CLOSED) return;
    channel.readyState = WebSocket.CLOSED;
    channel.onclose?.({ code: 1_000, reason: "" });
  };
  stream.exited.then(end, end);
  return {
    stream,
    focus: () => viewer.focus({ preventScroll: true }),
    controls: { sendCtrlAltDel: () => viewer.sendCtrlAltDel() },
    dispose: end,
  };
};
