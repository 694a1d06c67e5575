import type { HttpRequest } from "../http/transport.ts";
import { decisionStories } from "../testing/decision-stories.ts";
import { droppedFields } from "../testing/dropped-fields.ts";
import { diskStory } from "../testing/field-stories.ts";
import { callOf } from "../testing/gcp/fake.ts";
import { gcpSpec, makeGcpWorld } from "../testing/gcp/world.ts";

function makeWorld() {
  const world = makeGcpWorld({ bootMs: 1, stopMs: 1, deleteMs: 1, operationMs: 1, lagMs: 0 });
  return { ...world, foreignState: () => world.fake.iam.policy.bindings };
}

/** Compute Engine answers every change with an operation. */
function kindOfAnswer(request: HttpRequest): string {
  const path = request.url.pathname;
  const isChange = request.method !== "GET" && path.startsWith("/compute/") && !/\/(list|test)\w+$/.test(path);
  return isChange || path.includes("/operations/") ? "operation" : callOf(request).replace(/aether-conform-[\w-]+/, "{x}");
}

droppedFields("Google Cloud", {
  callOf: kindOfAnswer,
  stories: { ...decisionStories(makeWorld, gcpSpec("n1")), disk: diskStory(makeWorld, gcpSpec("n1")) },
  coveredElsewhere: { infrastructure: /^operation |\/(instances|family|token)\b| quotas/ },
  needed: [
    /^POST \/token /,
    /^operation (name|status)$/,
    /instances(\/\{x\} |\.)(id|name|zone|status|creationTimestamp|labels|labelFingerprint)$/,
    /aggregated.* items\.(instances|networkEndpointGroups(\.name|\.zone)?|warning\.code)$/,
    /instances\/\{x\} (machineType|disks(\.source|\.deviceName)?)$/,
    /disks(\/\{x\} |\.)(name|status|zone|type|sizeGb|labels|labelFingerprint|selfLink)$| items\.disks$/,
    /:getIamPolicy (etag|bindings)/,
    / (network|zones|address|items\.networkEndpoint(\.instance)?)$/,
    /(\/\{x\} name| (items|roles)\.name)$/,
  ],
  absentWhenEmpty: [
    / (nextPageToken|items|roles|permissions|autoCreateSubnetworks|bindings\.condition)$/,
    // An object without a description is a stranger's, and is left alone.
    /\bdescription$/,
    // A data disk has no image, and a detached one no machine.
    /\.disks\.(sourceImage|users)$/,
  ],
});
