/* Paho for C: sends one message, and prints every message of plant/#, also after a failover.
 * cc examples/paho-c.c -o paho-c -lpaho-mqtt3a && ./paho-c [host:port ...] */
#include <MQTTAsync.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static MQTTAsync client;
static atomic_int mustConnect = 1;

static void onLost(void* context, char* cause) { mustConnect = 1; }
static void onFailure(void* context, MQTTAsync_failureData* failure) { mustConnect = 1; }

static void onSubscribed(void* context, MQTTAsync_successData* result) {
  static int wasSent = 0;
  const char* text = "hello from Paho for C";
  if (!wasSent) wasSent = MQTTAsync_send(client, "plant/pump", strlen(text), text, 1, 0, NULL) == MQTTASYNC_SUCCESS;
}

static void onConnected(void* context, MQTTAsync_successData* result) {
  MQTTAsync_responseOptions response = MQTTAsync_responseOptions_initializer;
  response.onSuccess = onSubscribed;
  MQTTAsync_subscribe(client, "plant/#", 1, &response);
}

static int onMessage(void* context, char* topic, int length, MQTTAsync_message* message) {
  printf("%s %.*s\n", topic, message->payloadlen, (char*)message->payload);
  fflush(stdout);
  MQTTAsync_freeMessage(&message);
  MQTTAsync_free(topic);
  return 1;
}

int main(int count, char* arguments[]) {
  char* shipped[] = {"127.0.0.1:1883", "127.0.0.1:1884"};
  MQTTAsync_connectOptions options = MQTTAsync_connectOptions_initializer;
  options.serverURIs = count > 1 ? arguments + 1 : shipped;
  options.serverURIcount = count > 1 ? count - 1 : 2;
  options.keepAliveInterval = 5;
  options.connectTimeout = 2;
  options.MQTTVersion = MQTTVERSION_3_1_1; /* otherwise it tries each address again with 3.1 */
  options.cleansession = 0;                /* the pair keeps the subscription and its messages */
  options.automaticReconnect = 0;          /* it may keep trying the same address */
  options.onSuccess = onConnected;
  options.onFailure = onFailure;

  if (MQTTAsync_create(&client, options.serverURIs[0], "paho-c", MQTTCLIENT_PERSISTENCE_NONE, NULL) != MQTTASYNC_SUCCESS) {
    fprintf(stderr, "invalid address: %s\n", options.serverURIs[0]);
    return 1;
  }
  MQTTAsync_setCallbacks(client, NULL, onLost, onMessage, NULL);
  for (;; sleep(1))
    if (atomic_exchange(&mustConnect, 0) && MQTTAsync_connect(client, &options) != MQTTASYNC_SUCCESS) mustConnect = 1;
}
