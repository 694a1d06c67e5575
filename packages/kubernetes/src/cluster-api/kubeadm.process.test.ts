/**
 * Cluster API's own controllers, cloud-init and kubeadm make a cluster of one emulated machine, behind the endpoint that Aether provides. The run
 * prints how far it has come. The folder AETHER_TEST_CLUSTER_API has the controllers (testing/controllers.ts).
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { canMakeLan } from "@aether/node/internal/agent/workloads/runtime/vm/bridge/testing/lan";
import { buildImage, canRunGuests } from "@aether/node/internal/agent/workloads/runtime/vm/testing/guests";
import { describe, expect, it, onTestFinished } from "vitest";
import { hasContainerd } from "../csi/testing/kubelet-guest.ts";
import { hasKubernetes } from "../testing/kube-cluster.ts";
import { buildKubeadmDisk, hasCloudInit } from "./testing/node-disk.ts";

const controllers = process.env["AETHER_TEST_CLUSTER_API"] ?? "";
const hasTools = canRunGuests && canMakeLan && hasKubernetes && hasContainerd && hasCloudInit;

describe.skipIf(controllers === "")("a control plane in a machine (AETHER_TEST_CLUSTER_API)", { timeout: 3_600_000 }, () => {
  it("is made by kubeadm, runs a pod that writes to a disk, and is deleted", async () => {
    // The runner accepts a skip of this suite, so a missing tool must fail it.
    expect(hasTools, "the test needs root, and the programs of npm run test:tools").toBe(true);
    // Both download packages the first time, which the run cannot do in its namespace. It finds them in the cache.
    buildImage();
    buildKubeadmDisk();
    const words = ["--net", process.execPath, join(import.meta.dirname, "testing/run.ts"), controllers];
    const run = spawn("unshare", words, { stdio: ["ignore", "pipe", "inherit"] });
    const ended = once(run, "exit");
    onTestFinished(async () => void (run.kill("SIGINT"), await ended), 200_000);
    expect((await text(run.stdout)).trimEnd().split("\n")).toEqual([
      "Aether and the management cluster run",
      "Aether provides the endpoint",
      "the machine runs",
      "the API server answers at the endpoint",
      "the machine has its Node",
      "kubeadm init has succeeded",
      "the CSI driver has registered",
      "the scheduler has chosen a Node for the claim",
      "a pod has written to a volume of Aether",
      "the control plane is available",
      "deleting the Cluster has removed the machine and the endpoint",
    ]);
  });
});
