# As shipped, both servers run on one machine. To change that, see docs/setup/share.md.
# Other keys have defaults: `lockstep profiles show` prints and explains all. Relative paths start
# at LOCKSTEP_HOME (default: run/). Names such as LockFile in the comments are those of Fiorano.
server: secondary
pair: # the same on both servers
  name: haprofile1
  secret: shipped-with-lockstep-change-me # public: replace it for two machines
# PrimaryURL, BackupURL: to load settings from enterprise servers (docs/setup/several-pairs.md).
#enterprise:
#  primaryUrl: http://127.0.0.1:8303
#  backupUrls: [http://127.0.0.1:8304]
#  secret: shipped-with-lockstep-change-me

peer: # the other server
  # BackupHAIPAddress, BackupHAPort: its backchannel.
  host: 127.0.0.1
  port: 7301
  # BackupServerIp, BackUpServerPort: where clients fail over to. An empty host means peer.host.
  clientHost: ""
  clientPort: 1883
  clientMqttsPort: 8883
  clientWsPort: 8083
  clientWssPort: 8084
  # BackupRMIServerPort: its admin.port.
  adminPort: 8301
  webPort: 8381
backchannel: # where this server listens for the other one
  host: 127.0.0.1
  # Port (of the HA manager)
  port: 7302
lock:
  # LockFile: on an NFSv4 or SMB share that both servers mount. Or see docs/setup/witness.md.
  file: share/lock.lck
gateway:
  # GatewayServerIPAddress, GatewayServerPort: the machine with the share. NFS: 2049, SMB: 445.
  host: 127.0.0.1
  port: 2049
store:
  path: haprofile1/secondary/store # on a local disk, never on the share
log:
  level: info
  file: haprofile1/secondary/log/lockstep.log

# Ports for clients, open while this server is active. The host 0.0.0.0 means all addresses.
listeners:
  mqtt: { enabled: true, host: 127.0.0.1, port: 1884 }
  mqtts: { enabled: false, host: 127.0.0.1, port: 8884 }
  ws: { enabled: false, host: 127.0.0.1, port: 8085 }
  wss: { enabled: false, host: 127.0.0.1, port: 8086 }
  amqp: { enabled: true, host: 127.0.0.1, port: 5673 }
  amqps: { enabled: false, host: 127.0.0.1, port: 5674 }
  amqpws: { enabled: false, host: 127.0.0.1, port: 5677 }
  amqpwss: { enabled: false, host: 127.0.0.1, port: 5678 }
  openwire: { enabled: true, host: 127.0.0.1, port: 61626 }
  openwires: { enabled: false, host: 127.0.0.1, port: 61627 }
  stomp: { enabled: true, host: 127.0.0.1, port: 61623 }
  stomps: { enabled: false, host: 127.0.0.1, port: 61622 }
  stompws: { enabled: false, host: 127.0.0.1, port: 61624 }
  stompwss: { enabled: false, host: 127.0.0.1, port: 61625 }
access:
  #anonymous: deny # a listener on the network needs this line; see `lockstep user add`
  passwordless: deny
admin: # for commands, also those from the other machine
  host: 127.0.0.1
  # RMIServerPort
  port: 8302
web: # the web console
  host: 127.0.0.1
  port: 8382

timing: # the same on both servers
  # PingInterval: between heartbeats.
  pingInterval: 500 ms
  # ActiveLockReAcquistionInterval: a multiple of pingInterval/2.
  activeLockReacquisitionInterval: 1 s
  # PassiveLockAcquistionInterval: more than twice the one above.
  passiveLockAcquisitionInterval: 2.5 s

# AppRepositoryPath, ApplicationSyncType; ComponentRepositoryPath, ComponentSyncType.
#repositories:
#  applications: { path: haprofile1/secondary/applications, sync: full }
#  components: { path: haprofile1/secondary/components, sync: partial }
# A queue (docs/QUEUES.md). Remove the # from the next two lines, and run `lockstep apply`.
#queues:
#  orders: { sizeMax: 5 GiB, failuresMax: 5 }
