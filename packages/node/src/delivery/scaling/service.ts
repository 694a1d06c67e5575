/** Scaling on a member: its two controllers, and what its routes need. */
import { readFile } from "node:fs/promises";
import { artifacts } from "@aether/core/internal/workloads/artifact/state";
import { modelBytesMax } from "@aether/core/internal/delivery/scaling/onnx/model";
import { BadModel } from "@aether/core/internal/delivery/scaling/onnx/protobuf";
import type { ArtifactParts, ArtifactService } from "../../workloads/artifacts/service.ts";
import { makePeerHttp, type PeerHttp } from "../../cluster/member/peer-http.ts";
import type { NodeController } from "../../cluster/runner/controller.ts";
import { scalingController, type ScalingController } from "./controller.ts";
import { historyController, type AskLeader } from "./history-controller.ts";
import { HistoryStore } from "./history-store.ts";
import type { Ask } from "./load-meter.ts";
import type { ReadModel } from "./models.ts";

const askMs = 2_000;

export class ScalingService {
  readonly parts: ArtifactParts;
  readonly histories: HistoryStore;
  readonly leader: ScalingController;
  readonly controllers: readonly NodeController[];
  readonly #files: ArtifactService;
  readonly #http: PeerHttp;

  constructor(files: ArtifactService, ask: Ask) {
    this.parts = files.parts;
    this.#files = files;
    this.#http = makePeerHttp(this.parts.tls);
    this.histories = new HistoryStore(this.parts.dataDir);
    this.leader = scalingController({ ask, histories: this.histories, readModel: this.readModel });
    const onFault = ({ message }: Error): void => this.parts.log.warn("scaling-history-not-saved", { message });
    this.controllers = [this.leader, historyController(this.histories, this.askLeader, onFault)];
  }

  readonly readModel: ReadModel = async (digest) => {
    const row = this.parts.store.world.get(artifacts, digest)?.row;
    if (row === undefined) throw new Error(`there is no artifact ${digest}`);
    if (row.bytes > modelBytesMax) throw new BadModel("is larger than 1 MiB");
    await this.#files.obtain(digest, row.bytes);
    return readFile(this.#files.folder.fileOf(digest));
  };

  readonly askLeader: AskLeader = async (method, path, body) => {
    const { role } = this.parts.store;
    const address = role.state === "leader" ? undefined : this.parts.addressOf(role.leader);
    const reply = address === undefined ? undefined : await this.#http.ask(method, address, path, askMs, body);
    return reply?.ok === true && reply.status === 200 ? reply.body : undefined;
  };

  stop(): void {
    this.#http.close();
  }
}
