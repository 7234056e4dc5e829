# As shipped, both servers run on one machine. To change that, see docs/setup/share.md.
# Other keys have defaults: `lockstep profiles show` prints and explains all. Relative paths start
# at LOCKSTEP_HOME (default: run/). Names such as LockFile in the comments are those of Fiorano.
server: secondary
pair: # the same on both servers
  name: haprofile2
  secret: shipped-with-lockstep-change-me # public: replace it for two machines
# PrimaryURL, BackupURL: to load settings from enterprise servers (docs/setup/several-pairs.md).
#enterprise:
#  primaryUrl: http://127.0.0.1:8313
#  backupUrls: [http://127.0.0.1:8314]
#  secret: shipped-with-lockstep-change-me

peer: # the other server
  # BackupHAIPAddress, BackupHAPort: its backchannel.
  host: 127.0.0.1
  port: 7311
  # BackupServerIp, BackUpServerPort: where clients fail over to. An empty host means peer.host.
  clientHost: ""
  clientPort: 2883
  clientMqttsPort: 9883
  clientWsPort: 9083
  clientWssPort: 9084
  # BackupRMIServerPort: its admin.port.
  adminPort: 8311
  webPort: 8391
backchannel: # where this server listens for the other one
  host: 127.0.0.1
  # Port (of the HA manager)
  port: 7312
lock:
  # LockFile: on an NFSv4 or SMB share that both servers mount. Or see docs/setup/witness.md.
  file: share/haprofile2/lock.lck
gateway:
  # GatewayServerIPAddress, GatewayServerPort: the machine with the share. NFS: 2049, SMB: 445.
  host: 127.0.0.1
  port: 2049
store:
  path: haprofile2/secondary/store # on a local disk, never on the share
log:
  level: info
  file: haprofile2/secondary/log/lockstep.log

# Ports for clients, open while this server is active. The host 0.0.0.0 means all addresses.
listeners:
  mqtt: { enabled: true, host: 127.0.0.1, port: 2884 }
  mqtts: { enabled: false, host: 127.0.0.1, port: 9884 }
  ws: { enabled: false, host: 127.0.0.1, port: 9085 }
  wss: { enabled: false, host: 127.0.0.1, port: 9086 }
  amqp: { enabled: true, host: 127.0.0.1, port: 6673 }
  amqps: { enabled: false, host: 127.0.0.1, port: 6674 }
  amqpws: { enabled: false, host: 127.0.0.1, port: 6677 }
  amqpwss: { enabled: false, host: 127.0.0.1, port: 6678 }
  openwire: { enabled: true, host: 127.0.0.1, port: 62626 }
  openwires: { enabled: false, host: 127.0.0.1, port: 62627 }
  stomp: { enabled: true, host: 127.0.0.1, port: 62623 }
  stomps: { enabled: false, host: 127.0.0.1, port: 62622 }
  stompws: { enabled: false, host: 127.0.0.1, port: 62624 }
  stompwss: { enabled: false, host: 127.0.0.1, port: 62625 }
access:
  #anonymous: deny # a listener on the network needs this line; see `lockstep user add`
  passwordless: deny
admin: # for commands, also those from the other machine
  host: 127.0.0.1
  # RMIServerPort
  port: 8312
web: # the web console
  host: 127.0.0.1
  port: 8392

timing: # the same on both servers
  # PingInterval: between heartbeats.
  pingInterval: 500 ms
  # ActiveLockReAcquistionInterval: a multiple of pingInterval/2.
  activeLockReacquisitionInterval: 1 s
  # PassiveLockAcquistionInterval: more than twice the one above.
  passiveLockAcquisitionInterval: 2.5 s

# AppRepositoryPath, ApplicationSyncType; ComponentRepositoryPath, ComponentSyncType.
#repositories:
#  applications: { path: haprofile2/secondary/applications, sync: full }
#  components: { path: haprofile2/secondary/components, sync: partial }
# A queue (docs/QUEUES.md). Remove the # from the next two lines, and run `lockstep apply`.
#queues:
#  orders: { sizeMax: 5 GiB, failuresMax: 5 }
