/** What of Azure's APIs the provider uses: in which of the vendor's packages it stands, and by which name there. */
export interface AzureOperation {
  readonly package: string;
  /** Below the package; where operations are and where the shapes. */
  readonly file: string;
  /** `const <name>OperationSpec` in that file. */
  readonly name: string;
  /** "METHOD /path" where the package's own is a template that stands for several. */
  readonly at?: string;
}

const compute = (file: string, ...names: readonly string[]): readonly AzureOperation[] =>
  names.map((name) => ({ package: "@azure/arm-compute", file: `dist/esm/operations/${file}.js`, name }));
const network = (file: string, ...names: readonly string[]): readonly AzureOperation[] =>
  names.map((name) => ({ package: "@azure/arm-network", file: `dist/esm/operations/${file}.js`, name }));
const resources = (file: string, ...names: readonly string[]): readonly AzureOperation[] =>
  names.map((name) => ({ package: "@azure/arm-resources", file: `dist-esm/src/operations/${file}.js`, name }));
const grants = (file: string, create: string, path: string): readonly AzureOperation[] =>
  Object.entries({ PUT: create, DELETE: "delete" }).map(([method, name]) => ({
    package: "@azure/arm-authorization",
    file: `dist-esm/src/operations/${file}.js`,
    name,
    at: `${method} ${path}`,
  }));
const certificates = (name: string, at?: string): AzureOperation => ({
  package: "@azure/keyvault-certificates",
  file: "dist-esm/src/generated/keyVaultClient.js",
  name,
  ...(at === undefined ? {} : { at }),
});
const secret = (at: string): AzureOperation => ({
  package: "@azure/keyvault-secrets",
  file: "dist-esm/keyvault-secrets/src/generated/keyVaultClient.js",
  name: "getSecret",
  at,
});
const inGroup = "/subscriptions/{subscriptionId}/resourceGroups/{resourceGroupName}/providers";
const machine = `${inGroup}/Microsoft.Compute/virtualMachines/{vmName}`;
/** What a machine is tied to, where that is allowed for the thing alone. */
const joined = [
  "Microsoft.Network/virtualNetworks/{virtualNetworkName}/subnets/{subnetName}",
  "Microsoft.Network/networkSecurityGroups/{networkSecurityGroupName}",
  "Microsoft.ManagedIdentity/userAssignedIdentities/{resourceName}",
];

export const azureOperations: readonly AzureOperation[] = [
  ...compute(
    "virtualMachines",
    "list",
    "listAll",
    "get",
    "createOrUpdate",
    "delete",
    "start",
    "powerOff",
    "deallocate",
    "restart",
    "attachDetachDataDisks",
  ),
  ...compute("usageOperations", "list"),
  ...compute("resourceSkus", "list"),
  ...compute("virtualMachineImages", "list", "get", "listOffers", "listSkus"),
  ...compute("disks", "get", "listByResourceGroup", "createOrUpdate", "update", "delete"),
  ...compute("images", "get"),
  ...compute("galleryImageVersions", "get"),
  ...network("virtualNetworks", "list", "get"),
  ...network("networkSecurityGroups", "get"),
  ...network("networkInterfaces", "list", "get"),
  ...network("publicIPAddresses", "list", "get"),
  ...network("loadBalancerBackendAddressPools", "list", "get", "createOrUpdate"),
  { package: "@azure/arm-resources", file: "dist-esm/src/operations/resourceGroups.js", name: "get" },
  {
    package: "@azure/arm-resources",
    file: "dist-esm/src/operations/tagsOperations.js",
    name: "updateAtScope",
    at: `PATCH ${machine}/providers/Microsoft.Resources/tags/default`,
  },
  { package: "@azure/arm-resources", file: "dist-esm/src/operations/providers.js", name: "get" },
  ...["get", "listLocations"].map((name) => ({
    package: "@azure/arm-resources-subscriptions",
    file: "dist-esm/src/operations/subscriptions.js",
    name,
  })),
  { package: "@azure/arm-msi", file: "dist/esm/operations/userAssignedIdentities.js", name: "get" },
  { package: "@azure/arm-authorization", file: "dist-esm/src/operations/permissions.js", name: "listForResourceGroup" },
  ...joined.map((thing) => ({
    package: "@azure/arm-authorization",
    file: "dist-esm/src/operations/permissions.js",
    name: "listForResource",
    at: `GET ${inGroup}/${thing}/providers/Microsoft.Authorization/permissions`,
  })),
  // Without a version the vendor's own clients end the path with a slash.
  secret("GET /secrets/{secret-name}/"),
  secret("GET /secrets/{secret-name}/{secret-version}"),
  certificates("getCertificate", "GET /certificates/{certificate-name}/"),
  certificates("getCertificates"),
  certificates("getCertificatePolicy"),
  certificates("getCertificateOperation"),
  certificates("createCertificate"),
  certificates("importCertificate"),
  certificates("deleteCertificate"),
  ...network("securityRules", "createOrUpdate"),
  ...network("virtualNetworks", "createOrUpdate", "delete"),
  ...network("networkSecurityGroups", "list", "createOrUpdate", "delete"),
  ...network("publicIPAddresses", "createOrUpdate", "delete"),
  ...network("loadBalancers", "get", "createOrUpdate", "delete"),
  ...resources("resourceGroups", "createOrUpdate", "delete"),
  ...resources("resources", "listByResourceGroup"),
  ...resources("providers", "register"),
  ...["listByResourceGroup", "createOrUpdate", "delete"].map((name) => ({
    package: "@azure/arm-msi",
    file: "dist/esm/operations/userAssignedIdentities.js",
    name,
  })),
  ...grants("roleDefinitions", "createOrUpdate", `${inGroup}/Microsoft.Authorization/roleDefinitions/{roleDefinitionId}`),
  ...[inGroup, `${inGroup}/Microsoft.ManagedIdentity/userAssignedIdentities/{resourceName}/providers`].flatMap((scope) =>
    grants("roleAssignments", "create", `${scope}/Microsoft.Authorization/roleAssignments/{roleAssignmentName}`),
  ),
];
