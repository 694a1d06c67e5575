/** What a person in front of the machine sees, on the screen and on the serial line. */
import { spawn, type ChildProcess } from "node:child_process";
import { closeSync, constants, openSync, writeSync } from "node:fs";
import { join } from "node:path";
import { factText } from "@aether/core/internal/metal/hardware/facts";
import { factAt } from "../host/hardware/sysfs.ts";

export interface Console {
  /** One line. It is not repeated. */
  inform(text: string): void;
  /** Keeps a shell on every console, or ends them. */
  shells(areOpen: boolean): void;
}

const lineChars = 600;
const respawnMs = 1_000;

export const consoleLine = (text: string): string => `aether: ${factText(text, lineChars)}\n`;

/** Writes to every active console itself, because standard output reaches only the kernel's last `console=`. */
export function openConsole(root: string): Console {
  const names = factAt(root, "sys/class/tty/console/active").split(" ");
  const devices = names.map((name) => join(root, "dev", name === "tty0" ? "tty1" : name || "console"));
  const shells = new Map<string, ChildProcess>();
  let last = "";
  let wanted = false;
  const start = (device: string): void => {
    if (!wanted || shells.has(device)) return;
    // A session's leader that opens a terminal controls it, so Ctrl-C works.
    const shell = spawn("sh", ["-c", 'cd /; exec sh -i <>"$0" >&0 2>&0', device], {
      detached: true,
      stdio: "ignore",
      env: { PATH: process.env["PATH"], HOME: "/", TERM: "vt100", PS1: "rescue# " },
    });
    const again = (): void => void (shells.delete(device) && setTimeout(start, respawnMs, device));
    shells.set(device, shell.on("exit", again).on("error", again));
  };
  return {
    inform(text) {
      if (text === last) return;
      last = text;
      process.stdout.write(consoleLine(text));
      for (const device of devices.slice(0, -1)) writeTo(device, consoleLine(text));
    },
    shells(areOpen) {
      wanted = areOpen;
      if (areOpen) devices.forEach(start);
      else for (const shell of shells.values()) shell.kill("SIGHUP");
    },
  };
}

/** Does not block, so that a serial line without a cable cannot hold up the installation. */
function writeTo(device: string, text: string): void {
  try {
    const descriptor = openSync(device, constants.O_WRONLY | constants.O_NONBLOCK | constants.O_NOCTTY);
    try {
      writeSync(descriptor, text);
    } finally {
      closeSync(descriptor);
    }
  } catch {
    // The other consoles have the line.
  }
}
