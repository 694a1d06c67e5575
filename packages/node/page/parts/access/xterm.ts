/** xterm.js on a shell in an instance. It is loaded when a terminal is opened. */
import { FitAddon } from "@xterm/addon-fit";
import { Terminal } from "@xterm/xterm";
import type { Connect } from "./live.tsx";
import { withAdoptedStyles } from "./inline-styles.ts";

export interface ShellControls {
  readonly type: (keys: string) => void;
  readonly announce: (isOn: boolean) => void;
}

export const connect: Connect<ShellControls> = (box, { placement }, open) => {
  const fit = new FitAddon();
  const terminal = new Terminal({
    fontFamily: getComputedStyle(box).getPropertyValue("--mono"),
    fontSize: 13,
    scrollback: 5_000,
    minimumContrastRatio: 4.5,
    theme: { background: "#0f1217", foreground: "#e4e7ec" },
  });
  terminal.loadAddon(fit);
  const removeStyles = withAdoptedStyles(() => terminal.open(box));
  fit.fit();
  const size = () => ({ columns: terminal.cols, rows: terminal.rows });
  const stream = open(
    { t: "exec", placement, command: [], terminal: { name: "xterm-256color", ...size() } },
    (bytes) => new Promise((drawn) => terminal.write(bytes, drawn)),
  );
  terminal.onData((text) => void stream.write(new TextEncoder().encode(text)));
  terminal.onBinary((text) => void stream.write(Uint8Array.from(text, (byte) => byte.charCodeAt(0))));
  terminal.onResize(() => void stream.opened.then(() => stream.sendFrame({ t: "resize", ...size() })));
  const resizes = new ResizeObserver(() => requestAnimationFrame(() => box.isConnected && fit.fit()));
  resizes.observe(box);
  return {
    stream,
    focus: () => terminal.focus(),
    controls: { type: (keys) => terminal.input(keys), announce: (isOn) => (terminal.options.screenReaderMode = isOn) },
    dispose: () => {
      resizes.disconnect();
      terminal.dispose();
      removeStyles();
    },
  };
};
