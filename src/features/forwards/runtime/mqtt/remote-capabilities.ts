/** The capabilities of the remote broker that a forward has learned, for its next connections. */
import { CLOUD_LIMITS } from '../../core/index.ts';
import type { Forward } from '../../options.ts';
import type { Connack, ProtocolLevel } from '../../../../core/mqtt/index.ts';
import { refusesVersion } from './reason-codes.ts';

export class RemoteCapabilities {
  /** The version to use. */
  level: ProtocolLevel;
  /** With MQTT 3.1.1, sets Mosquitto's bridge flag, so that the broker does not send this client's messages back. */
  isBridge: boolean;
  #takeovers = 0;

  constructor({ mqtt: { version, dialect }, back }: Forward) {
    this.level = version === '5' && CLOUD_LIMITS[dialect].hasMqtt5 ? 5 : 4;
    this.isBridge = back.from.length > 0 && dialect === 'plain';
  }

  /** Returns true if the broker has refused the version, and the next connection has another one to offer. */
  fallsBack(connack: Connack): boolean {
    if (!refusesVersion(connack)) return false;
    if (this.level === 5) this.level = 4;
    // The bridge flag is a bit of the version number, so brokers that don't know it refuse the version.
    else if (this.isBridge) this.isBridge = false;
    else return false;
    return true;
  }

  /** Another client has taken over the session. Returns true if that has happened before. */
  isContested(): boolean {
    this.#takeovers += 1;
    return this.#takeovers > 1;
  }
}
