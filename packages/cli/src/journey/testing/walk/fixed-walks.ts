/** The walks of the suites. They are written out, because each change of the table gives a seed other steps, and so another duration. */
export const fixedWalks = {
  releases: [
    "create:same@0",
    "back-up-cluster:now@0",
    "back-up-app:all@0",
    "create:same@1",
    "back-up-app:all@1",
    "interrupt:backup@0",
    "deploy-bad:migration@0",
    "restore-app:newest@0",
    "overlap:deploy+leader@0",
    "drain:database@0",
    "interrupt:stop@0",
    "restore-cluster:oldest@0",
    "deploy:plain@0",
    "start:instance@0",
    "create:same@1",
    "restore-app:newest@1",
  ],
  data: ["create:same@0", "back-up-app:snapshot@0", "stop:worker@0", "back-up-app:all@0", "start:all@0"],
  containers: ["create:same@0", "back-up-app:all@0", "deploy:plain@0", "restore-app:newest@0"],
} as const;
