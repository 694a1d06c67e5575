/** Brings back data that this node has set aside. A copy of it is staged and swapped in like a backup, and the data itself stays where it is. */
import { asideNotes, refuseForeignData, refuseOtherApplication } from "../drivers/data-notes.ts";
import type { Job } from "./job.ts";
import { keepReplacedData } from "./replaced-data.ts";
import { copyDisk } from "./vm-jobs.ts";

export async function reclaim(job: Job, time: string): Promise<void> {
  const { volume, sizeBytes, tenant, node, location, owner } = job.order;
  const driver = await job.driver();
  const notes = await job.notes();
  // Data that is set aside outlives its volume, so an earlier volume of this id may have left it.
  const notesOfData = asideNotes(await job.place(), time);
  await refuseForeignData(notesOfData, tenant, tenant !== null);
  if (owner !== undefined) await refuseOtherApplication(notesOfData, [owner.application, ...owner.formerNames]);

  job.reportProgress({ step: "copying the data that was set aside" });
  const source = await driver.openAside?.(volume, time, job.withRoom);
  if (source === undefined) throw new Error(`the driver ${job.order.driver} sets no data aside`);
  try {
    await driver.replace(volume, sizeBytes, source.type, async (stage) => {
      await job.withRoom((signal) => copyDisk(source, stage, true, signal));
      await source.close();
      // The present holder may see the same disk, and would otherwise set this data aside.
      if (location !== undefined) await notes.add("node", node);
      await job.awaitSwap();
      await keepReplacedData(job, job.order);
      await notes.set("tenant", tenant ?? "");
    });
  } finally {
    await source.close();
  }
}
