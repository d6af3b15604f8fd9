/**
 * Commands that call a running node over HTTP.
 *
 * <pre>
 * TopicCommand │ ChannelCommand │ PublishCommand │ TailCommand │ StatusCommand …
 *      │ NodeOptions, ServerOptions: the node's address, credentials
 *      └─► NodeClient ─► RequestTarget ─► the node; a failure is a one-line NodeException
 * </pre>
 */
package io.herald.apps.admin;
