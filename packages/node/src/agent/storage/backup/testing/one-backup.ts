/** An agent that makes one backup in passes, and prints the outcome. A test kills it. Arguments: the data folder, and the writer's pid. */
import { defaultBackupPolicy } from "@aether/core/internal/workloads/spec/backup";
import { folderDriver } from "../../drivers/folder.ts";
import { startJob } from "./backup-story.ts";
import { processTask } from "./true-backups.ts";

const [folder = "", pid] = process.argv.slice(2);
const instance = () => ({ task: processTask, pid: Number(pid) });
const setting = { folder, driver: folderDriver(folder), instance, name: String(process.pid) };
const policy = { ...defaultBackupPolicy, method: "snapshot", maxPauseMs: 30_000 } as const;
const { outcome } = startJob(setting, { kind: "backup" }, { inPasses: true, policy });
process.stdout.write("begun\n");
process.stdout.write(JSON.stringify(await outcome));
