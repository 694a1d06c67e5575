/** Which tests may be left out, and when. */

/** Tests of `npm test` that cannot run without a program. Where it is missing, they are left out and named. */
export const programsNeeded: Readonly<Record<string, readonly string[]>> = {
  git: ["packages/node/src/workloads/artifacts/artifacts.test.ts"],
  openssl: [
    "packages/cloud/src/secrets/vault.test.ts",
    "packages/node/src/workloads/artifacts/artifacts.test.ts",
    "packages/node/src/delivery/certificates/authority.test.ts",
  ],
  curl: ["packages/node/src/cluster/enrollment/user-data.test.ts", "packages/node/src/maintenance/provisioning/program.test.ts"],
};

/** The only skips that `npm run test:all` accepts: a part of the test's title, and why no installed tool would help. */
export const acceptedSkips: Readonly<Record<string, string>> = {
  "(AETHER_SMOKE=yes and its credentials)": "it rents real machines",
  "(AETHER_TEST_DRBD9)": "Debian has no package of DRBD 9",
  "(AETHER_TEST_CLUSTER_API)": "neither Debian nor conda-forge has Cluster API's controllers",
  "is refused where it may not be read": "root may read everything",
  "is a cloud-config to cloud-init": "an installed cloud-init would configure this computer",
};
