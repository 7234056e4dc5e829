# A Lockstep pair and its witness on one machine. It survives the failure of any one container, but not of the machine.
# The secrets are in the file .env, next to this one. The image's command `secrets` prints its lines.

x-container: &container
  image: localhost/lockstep:0.9.0
  restart: unless-stopped
  # The active server switches over before it stops.
  stop_grace_period: 90s
  read_only: true
  cap_drop: [ALL]
  security_opt: [no-new-privileges]
  # The same check as in the image, because some releases of Podman ignore that one.
  healthcheck:
    test: [CMD, lockstep, container, health]
    interval: 15s
    timeout: 10s
    start_period: 60s

x-pair: &pair
  LOCKSTEP_PRIMARY: primary
  LOCKSTEP_SECONDARY: secondary
  LOCKSTEP_WITNESS: witness
  LOCKSTEP_SECRET: ${LOCKSTEP_SECRET:?missing in .env}
  # Any keys of a profile, for both servers.
  LOCKSTEP_SETTINGS: |
    peer: { clientHost: localhost }
  # Clients and browsers reach the two servers at different ports of this machine.
  LOCKSTEP_PRIMARY_SETTINGS: |
    web: { address: 'localhost:8380' }
    peer: { clientPort: 1884, webAddress: 'localhost:8381' }
  LOCKSTEP_SECONDARY_SETTINGS: |
    listeners: { mqtt: { port: 1884 } }
    web: { address: 'localhost:8381' }
    peer: { webAddress: 'localhost:8380' }

services:
  primary:
    <<: *container
    hostname: primary
    environment:
      <<: *pair
      LOCKSTEP_SERVER: primary
    ports: ['127.0.0.1:1883:1883', '127.0.0.1:8380:8380']
    volumes: ['primary-profiles:/etc/lockstep', 'primary-data:/var/lib/lockstep']

  secondary:
    <<: *container
    hostname: secondary
    environment:
      <<: *pair
      LOCKSTEP_SERVER: secondary
    ports: ['127.0.0.1:1884:1884', '127.0.0.1:8381:8380']
    volumes: ['secondary-profiles:/etc/lockstep', 'secondary-data:/var/lib/lockstep']

  witness:
    <<: *container
    hostname: witness
    command: [witness, serve]
    environment:
      LOCKSTEP_WITNESS_KEY: ${LOCKSTEP_WITNESS_KEY:?missing in .env}
    volumes: ['witness-data:/var/lib/lockstep']

volumes:
  primary-profiles:
  primary-data:
  secondary-profiles:
  secondary-data:
  witness-data:
