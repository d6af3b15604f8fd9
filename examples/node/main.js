// An order service that uses the unmodified nsqjs client. See docs/guide/node.md.
import { Publisher, Rejected, consume, declare } from './orders.js'

const cluster = {
  tcp: (process.env.BROKER_TCP ?? '127.0.0.1:4150').split(','),
  http: (process.env.BROKER_HTTP ?? '127.0.0.1:4151').split(','),
}

/** Stands in for a payment provider. */
function charge(order, tenant) {
  if (!(order?.cents > 0)) throw new Rejected('the amount must be positive')
  console.log(`charged ${order.customer} ${order.cents} cents for ${order.id} in ${tenant}`)
}

const [command, id, customer, cents] = process.argv.slice(2)
if (command === 'place' && cents) {
  await declare(cluster)
  const publisher = new Publisher(cluster)
  await publisher.publish({ id, customer, cents: Number(cents) }, 'shop')
  publisher.close()
  console.log('placed', id)
} else if (command === 'bill') {
  await declare(cluster)
  const stop = new AbortController()
  process.once('SIGINT', () => stop.abort())
  process.once('SIGTERM', () => stop.abort())
  await consume(cluster, stop.signal, charge)
  setTimeout(process.exit, 1000).unref() // in case a connection outlives reader.close()
} else {
  console.error('usage: node main.js place ID CUSTOMER CENTS | node main.js bill')
  process.exitCode = 2
}
