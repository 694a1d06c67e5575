/**
 * Ubuntu lets needrestart restart each unit whose process has an outdated library, also after an unattended upgrade. That would end all
 * workloads of a node without a drain, and restart all members on one day. With this file needrestart only lists Aether's units.
 */
export const needrestartException = {
  path: "/etc/needrestart/conf.d/aether.conf",
  text: `# A restart of Aether's units ends workloads or costs the quorum. After an upgrade, run: aether node reboot NODE
$nrconf{override_rc}{qr(^aether)} = 0;
`,
} as const;
