/** Only a disk driver's own code compares its name. All else asks what the driver can do, so that a new driver is one row of a table. */
const names = new Set(["folder", "zfs", "lvm", "shared", "nfs", "qcow2", "drbd"]);
const ownCode = /\/storage\/(?:drivers|drbd)\/|\.test\.tsx?$|\/testing\/|\/packages\/sim\/|\/bench\//;

const isDriver = (node) => (node.property ?? node.expression?.property ?? node).name === "driver";

export const noDriverNamesRule = {
  create(context) {
    if (ownCode.test(context.filename)) return {};
    return {
      BinaryExpression(node) {
        if (!isDriver(node.left) || !names.has(node.right.value)) return;
        context.report({ node, message: "ask what the driver can do: see core/src/workloads/spec/drivers.ts" });
      },
    };
  },
};
