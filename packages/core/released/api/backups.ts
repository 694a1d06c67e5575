export { backups } from "../adapters.ts";
