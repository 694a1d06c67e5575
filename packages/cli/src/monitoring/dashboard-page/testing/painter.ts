/** The smallest guest with a screen and a keyboard: a boot sector that paints the screen blue, and the next colour at each key. */

const code = [
  "b81300 cd10", //   mov ax, 0x13; int 0x10   320 × 200 pixels, a byte each
  "6800a0 07", //     push 0xa000; pop es
  "b301", //          mov bl, 1
  "88d8 31ff", //     paint: mov al, bl; xor di, di
  "b900fa f3aa", //   mov cx, 64000; rep stosb
  "30e4 cd16", //     xor ah, ah; int 0x16     waits for a key
  "fec3 ebef", //     inc bl; jmp paint
];

/** A raw disk. The colour is only in the guest's memory, so a guest that has booted again is blue again. */
export function painterDisk(): Buffer {
  const disk = Buffer.alloc(2 ** 20);
  disk.write(code.join("").replaceAll(" ", ""), "hex");
  disk.write("55aa", 510, "hex");
  return disk;
}

/** Red, green and blue, each on or off: the first colours of VGA's palette. */
export const painted = { blue: "0,0,1", green: "0,1,0", cyan: "0,1,1" };

/** Runs in the page: the colour in the middle of the screen that noVNC has drawn. */
export const screenColour = `((canvas) => canvas?.width > 0 &&
  canvas.getContext("2d").getImageData(canvas.width / 2, canvas.height / 2, 1, 1).data.slice(0, 3).map((part) => part > 99).join()
)(document.querySelector("main canvas"))`;
