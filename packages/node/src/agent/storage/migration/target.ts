/** The side that volumes come to. Its copy is no volume until a view says that the log has committed. */
import type { MoveEndpoint } from "@aether/core/internal/migration/volume/protocol";
import { diskAtLocation } from "@aether/core/internal/storage/cloud-disk/order";
import { cloudDisksInView } from "@aether/core/internal/storage/cloud-disk/view-key";
import { isOnCloudDisk } from "@aether/core/internal/workloads/spec/drivers";
import type { Storage } from "@aether/core/internal/workloads/spec/storage";
import { Side } from "./side.ts";

export class Target extends Side {
  /** The checksum of a mirror's target, which the source on this node has sealed. */
  mirrored: () => string | undefined = () => undefined;

  protected async attempt(signal: AbortSignal): Promise<void> {
    const { copier } = this.ports;
    // A recovery may have lost the commit that this node has obeyed. The log waits for this receipt.
    const adopted = await copier.readAdopted(this.move);
    if (adopted !== null) return this.report({ state: "adopted", digest: adopted });
    if (!this.orders.settled) this.report({ state: "working" });
    await this.until(() => this.orders.settled, signal);
    if (this.move.mode === "mirror")
      return this.report({ state: "sealed", digest: await this.until(() => this.mirrored(), signal) });
    let at: { endpoint?: MoveEndpoint } = {};
    await copier.receive(this.move, (endpoint) => this.report({ state: "prepared", ...(at = { endpoint }) }), signal);
    // A source that restarts must still find it, to learn that it has had the last pass.
    this.report({ state: "sealed", digest: await copier.seal(this.move, "target", signal), ...at });
  }

  protected async undo(): Promise<void> {
    const { copier } = this.ports;
    if (this.move.mode === "mirror") await this.until(() => !this.move.roles.includes("source"));
    // Waiting for a disk that has never come would keep the migration from ending.
    if (this.move.volumes.every(({ to }) => this.#lacksDisk(to))) return;
    await copier.tidy(this.move, "target");
    await copier.discard(this.move, "target");
  }

  #lacksDisk({ driver, location }: Storage): boolean {
    return isOnCloudDisk(driver) && !cloudDisksInView.has(this.orders.view, diskAtLocation(location) ?? "");
  }

  protected async conclude(): Promise<void> {
    await this.persist(() => this.ports.copier.adopt(this.move));
    await this.verify();
    await this.until(() => this.move.phase === "verified" || this.move.phase === "discarding");
    await this.persist(() => this.ports.copier.tidy(this.move, "target"));
  }
}
