/** What of Google's APIs the provider uses: our name for it, the published document, and its name there. */
const zonal = "/compute/v1/projects/{project}/zones/{zone}";
const below = "/projects/{project}/zones/{zone}";
const certificates = "/v1/projects/{project}/locations/{location}";
const entries = `${certificates}/certificateMaps/{map}/certificateMapEntries`;

/** The calls of a collection that Aether creates objects in. */
const changesOf = (collection: string, item: string): readonly string[] => [
  `POST ${collection}`,
  `GET ${collection}/{${item}}`,
  `DELETE ${collection}/{${item}}`,
];

const regionalItems = {
  addresses: "address",
  healthChecks: "healthCheck",
  backendServices: "backendService",
  forwardingRules: "forwardingRule",
};

const objectCalls: readonly string[] = [
  ...changesOf("global/firewalls", "firewall"),
  ...changesOf("zones/{zone}/networkEndpointGroups", "networkEndpointGroup"),
  ...Object.entries(regionalItems).flatMap(([kind, item]) => [
    `GET regions/{region}/${kind}`,
    ...changesOf(`regions/{region}/${kind}`, item),
  ]),
  "PATCH global/firewalls/{firewall}",
  "PATCH regions/{region}/backendServices/{backendService}",
  "GET regions/{region}/operations/{operation}",
  "GET aggregated/disks",
  ...changesOf("zones/{zone}/disks", "disk"),
  "POST zones/{zone}/disks/{disk}/resize",
  "POST zones/{zone}/disks/{resource}/setLabels",
  "POST zones/{zone}/instances/{instance}/attachDisk",
  "POST zones/{zone}/instances/{instance}/detachDisk",
];

const iamCalls: readonly string[] = [
  ...changesOf("roles", "role"),
  ...changesOf("serviceAccounts", "account"),
  "GET roles",
  "PATCH roles/{role}",
  "POST roles/{role}/:undelete",
  ...["getIamPolicy", "setIamPolicy", "testIamPermissions"].map((verb) => `POST serviceAccounts/{account}/:${verb}`),
];

const iamPath = (call: string): string =>
  call
    .replace(" ", " /v1/projects/{projectsId}/")
    .replace("{role}", "{rolesId}")
    .replace("{account}", "{serviceAccountsId}")
    .replace("/:", ":");

/** A part of a path that ends in a verb ("x:access") is given as two parts, "x/:access". */
export const gcpOperations: readonly (readonly [name: string, document: string, there: string])[] = [
  ["GET /compute/v1/projects/{project}", "compute", "GET /projects/{project}"],
  ["GET /compute/v1/projects/{project}/aggregated/instances", "compute", "GET /projects/{project}/aggregated/instances"],
  [
    "GET /compute/v1/projects/{project}/aggregated/networkEndpointGroups",
    "compute",
    "GET /projects/{project}/aggregated/networkEndpointGroups",
  ],
  ["GET /compute/v1/projects/{project}/global/images/{image}", "compute", "GET /projects/{project}/global/images/{image}"],
  [
    "GET /compute/v1/projects/{project}/global/images/family/{family}",
    "compute",
    "GET /projects/{project}/global/images/family/{family}",
  ],
  ...[
    "global/images",
    "global/networks/{network}",
    "global/firewalls",
    "global/operations/{operation}",
    "regions",
    "regions/{region}",
    "regions/{region}/routers",
    "regions/{region}/subnetworks",
    "regions/{region}/subnetworks/{subnetwork}",
    "zones/{zone}/diskTypes/{diskType}",
    "zones/{zone}/machineTypes",
  ].map((path) => [`GET /compute/v1/projects/{project}/${path}`, "compute", `GET /projects/{project}/${path}`] as const),
  ...objectCalls.map(
    (call) =>
      [call.replace(" ", " /compute/v1/projects/{project}/"), "compute", call.replace(" ", " /projects/{project}/")] as const,
  ),
  [
    "POST /compute/v1/projects/{project}/regions/{region}/subnetworks/{resource}/testIamPermissions",
    "compute",
    "POST /projects/{project}/regions/{region}/subnetworks/{resource}/testIamPermissions",
  ],
  [`GET ${zonal}/machineTypes/{machineType}`, "compute", `GET ${below}/machineTypes/{machineType}`],
  [`GET ${zonal}/operations/{operation}`, "compute", `GET ${below}/operations/{operation}`],
  [`POST ${zonal}/instances`, "compute", `POST ${below}/instances`],
  [`GET ${zonal}/instances/{instance}`, "compute", `GET ${below}/instances/{instance}`],
  [`DELETE ${zonal}/instances/{instance}`, "compute", `DELETE ${below}/instances/{instance}`],
  [`POST ${zonal}/instances/{instance}/setLabels`, "compute", `POST ${below}/instances/{instance}/setLabels`],
  [`POST ${zonal}/instances/{instance}/start`, "compute", `POST ${below}/instances/{instance}/start`],
  [`POST ${zonal}/instances/{instance}/stop`, "compute", `POST ${below}/instances/{instance}/stop`],
  [`POST ${zonal}/instances/{instance}/reset`, "compute", `POST ${below}/instances/{instance}/reset`],
  [`POST ${zonal}/instances/{instance}/resume`, "compute", `POST ${below}/instances/{instance}/resume`],
  ...(["attachNetworkEndpoints", "detachNetworkEndpoints", "listNetworkEndpoints"] as const).map(
    (verb) =>
      [
        `POST ${zonal}/networkEndpointGroups/{networkEndpointGroup}/${verb}`,
        "compute",
        `POST ${below}/networkEndpointGroups/{networkEndpointGroup}/${verb}`,
      ] as const,
  ),
  ...["getIamPolicy", "setIamPolicy", "testIamPermissions"].map(
    (verb) => [`POST /v3/projects/{project}/:${verb}`, "cloudresourcemanager", `POST /v3/{resource}:${verb}`] as const,
  ),
  ...iamCalls.map((call) => [call.replace(" ", " /v1/projects/{project}/"), "iam", iamPath(call)] as const),
  ["GET /v1/projects/{project}/secrets/{secret}/versions/{version}/:access", "secretmanager", "GET /v1beta1/{name}:access"],
  [`GET ${certificates}/certificates`, "certificatemanager", "GET /v1/{parent}/certificates"],
  [`POST ${certificates}/certificates`, "certificatemanager", "POST /v1/{parent}/certificates"],
  [`GET ${certificates}/certificates/{certificate}`, "certificatemanager", "Certificate"],
  [`DELETE ${certificates}/certificates/{certificate}`, "certificatemanager", "DELETE /v1/{name}"],
  [`POST ${certificates}/dnsAuthorizations`, "certificatemanager", "POST /v1/{parent}/dnsAuthorizations"],
  [`GET ${certificates}/dnsAuthorizations/{authorization}`, "certificatemanager", "DnsAuthorization"],
  [`DELETE ${certificates}/dnsAuthorizations/{authorization}`, "certificatemanager", "DELETE /v1/{name}"],
  [`GET ${entries}`, "certificatemanager", "GET /v1/{parent}/certificateMapEntries"],
  [`POST ${entries}`, "certificatemanager", "POST /v1/{parent}/certificateMapEntries"],
  [`PATCH ${entries}/{entry}`, "certificatemanager", "PATCH CertificateMapEntry"],
  [`DELETE ${entries}/{entry}`, "certificatemanager", "DELETE /v1/{name}"],
  [`GET ${certificates}/operations/{operation}`, "certificatemanager", "Operation"],
];
