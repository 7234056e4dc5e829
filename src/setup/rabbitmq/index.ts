/** Converts the definitions of RabbitMQ. Source: docs/setup/from-other-brokers.md. */
export { importRabbitMq } from './rabbitmq-import.ts';
