/**
 * The init script of the generic image, and the prologue that it shares with the init script of Aether's system (system-init.ts).
 * Both run in busybox's shell, which prefers its own applets to the programs in PATH.
 */
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { fillScript } from "@aether/core/internal/kernel/programs/fill-script";

const installerSource = embed(import.meta.url, "./init/installer.sh");

export const prologue = embed(import.meta.url, "./init/prologue.sh");

export const installerInit = (settleSeconds: number): string => fillScript(installerSource, { settle_seconds: settleSeconds });
