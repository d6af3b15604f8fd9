/**
 * Commands that call a running node over HTTP.
 *
 * <pre>
 * TopicCommand │ ChannelCommand │ MessageCommand │ Status
 *      │ NodeOptions, CallerOptions: the node's address, credentials
 *      └─► NodeClient ─► RequestTarget ─► the node; a failure is a one-line NodeException
 * </pre>
 */
package io.herald.apps.admin;
