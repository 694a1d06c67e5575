export { type Found, LastReplay as LastMoment } from "../../src/backup/last-replay.ts";
