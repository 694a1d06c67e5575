export * from "../../src/hosts/program.ts";
export { quoted } from "@aether/core/text/shell-quote";
