/** For commands that draw a table again and again. */
import type { Shell } from "./shell.ts";

export const clearScreen = "\u001B[H\u001B[2J";

/** How many rows fit between a table's header and one last line. */
export const rowsOnScreen = (shell: Shell): number => Math.max(1, (shell.rows?.() ?? 24) - 3);
