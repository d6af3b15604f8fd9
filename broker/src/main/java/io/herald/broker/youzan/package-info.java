/** The commands of Youzan's NSQ that change topics and channels over the NSQ protocol. */
package io.herald.broker.youzan;
