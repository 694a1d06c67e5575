/** What the page uses of noVNC's API. The package has no types. */
declare module "@novnc/novnc" {
  export default class RFB extends EventTarget {
    /** `channel` is a websocket, or has the same properties. */
    constructor(target: Element, channel: object);
    background: string;
    scaleViewport: boolean;
    focus(options?: FocusOptions): void;
    sendCtrlAltDel(): void;
  }
}
