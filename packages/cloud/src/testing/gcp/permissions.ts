/** The permissions that Google demands for each call. */
const machine = "/compute/v1/projects/{project}/zones/{zone}/instances";
const disks = "/compute/v1/projects/{project}/zones/{zone}/disks";
const group = "/compute/v1/projects/{project}/zones/{zone}/networkEndpointGroups/{networkEndpointGroup}";
const certificates = "/v1/projects/{project}/locations/{location}";
const entries = `${certificates}/certificateMaps/{map}/certificateMapEntries`;
const groupOf = (...verbs: readonly string[]) => verbs.map((verb) => `compute.networkEndpointGroups.${verb}`);
const instance = (...verbs: readonly string[]) => verbs.map((verb) => `compute.instances.${verb}`);
/** As the vendor's reference of its methods says; nobody here could ask it. */
export const machinePermissions: Readonly<Record<string, readonly string[]>> = {
  "a token": [],
  // Everybody may ask what he may do.
  "POST /v3/projects/{project}/:testIamPermissions": [],
  "POST /v1/projects/{project}/serviceAccounts/{account}/:testIamPermissions": [],
  "POST /compute/v1/projects/{project}/regions/{region}/subnetworks/{resource}/testIamPermissions": [],
  "GET /compute/v1/projects/{project}": ["compute.projects.get"],
  "GET /compute/v1/projects/{project}/aggregated/instances": instance("list"),
  "GET /compute/v1/projects/{project}/aggregated/networkEndpointGroups": groupOf("list"),
  "GET /compute/v1/projects/{project}/global/images/{image}": ["compute.images.get"],
  "GET /compute/v1/projects/{project}/global/images/family/{family}": ["compute.images.getFromFamily"],
  "GET /compute/v1/projects/{project}/global/images": ["compute.images.list"],
  "GET /compute/v1/projects/{project}/global/networks/{network}": ["compute.networks.get"],
  "GET /compute/v1/projects/{project}/global/firewalls": ["compute.firewalls.list"],
  "GET /compute/v1/projects/{project}/regions": ["compute.regions.list"],
  "GET /compute/v1/projects/{project}/regions/{region}": ["compute.regions.get"],
  "GET /compute/v1/projects/{project}/regions/{region}/routers": ["compute.routers.list"],
  "GET /compute/v1/projects/{project}/regions/{region}/subnetworks": ["compute.subnetworks.list"],
  "GET /compute/v1/projects/{project}/regions/{region}/subnetworks/{subnetwork}": ["compute.subnetworks.get"],
  "GET /compute/v1/projects/{project}/zones/{zone}/diskTypes/{diskType}": ["compute.diskTypes.get"],
  "GET /compute/v1/projects/{project}/zones/{zone}/machineTypes": ["compute.machineTypes.list"],
  "GET /compute/v1/projects/{project}/zones/{zone}/machineTypes/{machineType}": ["compute.machineTypes.get"],
  "GET /compute/v1/projects/{project}/zones/{zone}/operations/{operation}": ["compute.zoneOperations.get"],
  [`POST ${machine}`]: [
    ...instance("create", "setLabels", "setMetadata", "setServiceAccount", "setTags"),
    ...["compute.disks.create", "compute.disks.setLabels", "compute.images.useReadOnly", "compute.resourcePolicies.use"],
    ...["compute.subnetworks.use", "compute.subnetworks.useExternalIp", "iam.serviceAccounts.actAs"],
  ],
  [`GET ${machine}/{instance}`]: instance("get"),
  [`DELETE ${machine}/{instance}`]: instance("delete"),
  ...Object.fromEntries(
    ["setLabels", "start", "stop", "reset", "resume"].map((verb) => [`POST ${machine}/{instance}/${verb}`, instance(verb)]),
  ),
  // Google's CSI driver must be able to act as a machine's service account to change its disks (docs/kubernetes/user-guides).
  [`POST ${machine}/{instance}/attachDisk`]: [...instance("attachDisk"), "compute.disks.use", "iam.serviceAccounts.actAs"],
  [`POST ${machine}/{instance}/detachDisk`]: [...instance("detachDisk"), "iam.serviceAccounts.actAs"],
  "GET /compute/v1/projects/{project}/aggregated/disks": ["compute.disks.list"],
  [`POST ${disks}`]: ["compute.disks.create", "compute.disks.setLabels"],
  [`GET ${disks}/{disk}`]: ["compute.disks.get"],
  [`DELETE ${disks}/{disk}`]: ["compute.disks.delete"],
  [`POST ${disks}/{disk}/resize`]: ["compute.disks.resize"],
  [`POST ${disks}/{resource}/setLabels`]: ["compute.disks.setLabels"],
  [`POST ${group}/attachNetworkEndpoints`]: [...groupOf("attachNetworkEndpoints"), ...instance("use")],
  [`POST ${group}/detachNetworkEndpoints`]: groupOf("detachNetworkEndpoints"),
  [`POST ${group}/listNetworkEndpoints`]: groupOf("get"),
  "GET /v1/projects/{project}/secrets/{secret}/versions/{version}/:access": ["secretmanager.versions.access"],
  [`GET ${certificates}/certificates`]: ["certificatemanager.certs.list"],
  [`POST ${certificates}/certificates`]: ["certificatemanager.certs.create", "certificatemanager.dnsauthorizations.use"],
  [`GET ${certificates}/certificates/{certificate}`]: ["certificatemanager.certs.get"],
  [`DELETE ${certificates}/certificates/{certificate}`]: ["certificatemanager.certs.delete"],
  [`POST ${certificates}/dnsAuthorizations`]: ["certificatemanager.dnsauthorizations.create"],
  [`GET ${certificates}/dnsAuthorizations/{authorization}`]: ["certificatemanager.dnsauthorizations.get"],
  [`DELETE ${certificates}/dnsAuthorizations/{authorization}`]: ["certificatemanager.dnsauthorizations.delete"],
  [`GET ${entries}`]: ["certificatemanager.certmapentries.list"],
  [`POST ${entries}`]: ["certificatemanager.certmapentries.create", "certificatemanager.certs.use"],
  [`PATCH ${entries}/{entry}`]: ["certificatemanager.certmapentries.update", "certificatemanager.certs.use"],
  [`DELETE ${entries}/{entry}`]: ["certificatemanager.certmapentries.delete"],
  [`GET ${certificates}/operations/{operation}`]: ["certificatemanager.operations.get"],
};

const compute = "/compute/v1/projects/{project}";
const regional = `${compute}/regions/{region}`;
const roles = "/v1/projects/{project}/roles";
const accounts = "/v1/projects/{project}/serviceAccounts";

/** `uses` is demanded on the objects that a written one refers to. */
const collection = (path: string, item: string, kind: string, uses: readonly string[] = []) => ({
  [`GET ${path}`]: [`${kind}.list`],
  [`POST ${path}`]: [`${kind}.create`, ...uses],
  [`GET ${path}/{${item}}`]: [`${kind}.get`],
  [`PATCH ${path}/{${item}}`]: [`${kind}.update`, ...uses],
  [`DELETE ${path}/{${item}}`]: [`${kind}.delete`],
});

export const callPermissions: Readonly<Record<string, readonly string[]>> = {
  ...machinePermissions,
  ...collection(`${compute}/global/firewalls`, "firewall", "compute.firewalls", ["compute.networks.updatePolicy"]),
  ...collection(`${regional}/addresses`, "address", "compute.addresses"),
  ...collection(`${regional}/healthChecks`, "healthCheck", "compute.regionHealthChecks"),
  ...collection(`${regional}/backendServices`, "backendService", "compute.regionBackendServices", [
    "compute.regionHealthChecks.useReadOnly",
    "compute.networkEndpointGroups.use",
  ]),
  ...collection(`${regional}/forwardingRules`, "forwardingRule", "compute.forwardingRules", [
    "compute.addresses.use",
    "compute.regionBackendServices.use",
  ]),
  ...collection(`${compute}/zones/{zone}/networkEndpointGroups`, "networkEndpointGroup", "compute.networkEndpointGroups", [
    "compute.networks.use",
    "compute.subnetworks.use",
  ]),
  ...collection(roles, "role", "iam.roles"),
  ...collection(accounts, "account", "iam.serviceAccounts"),
  [`GET ${compute}/global/operations/{operation}`]: ["compute.globalOperations.get"],
  [`GET ${regional}/operations/{operation}`]: ["compute.regionOperations.get"],
  [`POST ${roles}/{role}/:undelete`]: ["iam.roles.undelete"],
  [`POST ${accounts}/{account}/:getIamPolicy`]: ["iam.serviceAccounts.getIamPolicy"],
  [`POST ${accounts}/{account}/:setIamPolicy`]: ["iam.serviceAccounts.setIamPolicy"],
  "POST /v3/projects/{project}/:getIamPolicy": ["resourcemanager.projects.getIamPolicy"],
  "POST /v3/projects/{project}/:setIamPolicy": ["resourcemanager.projects.setIamPolicy"],
};
